// Package games reads the chains' dispute games and lockboxes on L1. From them follow the flags of op-proposer,
// op-challenger and op-dispute-mon, and whether upstream's opcm.migrate can give the chains shared ones.
package games

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/lmittmann/w3"

	gametypes "github.com/ethereum-optimism/optimism/op-challenger/game/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Type is a kind of dispute game.
type Type = gametypes.GameType

// Placeholder is the anchor that op-deployer gives a new chain. It is the root of nothing, so only permissioned games start there.
var Placeholder = common.Hash{0xde, 0xad}

// ErrNoAnswer says that a contract lacks a function, or is not there at all.
var ErrNoAnswer = errors.New("the contract does not have this function")

// Chain is what a chain's portal relies on.
type Chain struct {
	ID     uint64
	Rollup *rollup.Config
	// Factory makes the games against which withdrawals are proven, and Registry is their AnchorStateRegistry.
	Factory, Registry common.Address
	// Lockbox has the deposited ether. It is the portal itself, if that has none.
	Lockbox common.Address
}

// Factory is a DisputeGameFactory, with the chains whose portals respect it.
type Factory struct {
	Address common.Address
	Chains  []Chain
	Type    Type // the respected one
	// Anchor is the root at which new games start. At is its timestamp, or its block number if it is no super root.
	Anchor common.Hash
	At     uint64
	// Since is where games may have started that are still open, in the unit of At: at the anchor of the anchor's own game.
	Since uint64
}

// Super says whether the games are about super roots, and not about one chain's output roots.
func (f *Factory) Super() bool { return isSuper(f.Type) }

func isSuper(t Type) bool {
	super := []Type{gametypes.SuperPermissionedGameType, gametypes.SuperAsteriscKonaGameType, gametypes.SuperCannonKonaGameType, gametypes.ZKDisputeGameType}
	return slices.Contains(super, t)
}

// Known says whether we know what the respected games claim, and how they are opened. Others are taken for games about
// output roots, which op-proposer opens.
func (f *Factory) Known() bool {
	ofOutputs := []Type{
		gametypes.CannonGameType, gametypes.PermissionedGameType, gametypes.AsteriscGameType, gametypes.AsteriscKonaGameType,
		gametypes.CannonKonaGameType, gametypes.FastGameType, gametypes.AlphabetGameType,
	}
	return f.Super() || slices.Contains(ofOutputs, f.Type)
}

// Anchored says whether the anchor is a true root.
func (f *Factory) Anchored() bool { return f.Anchor != Placeholder && f.Anchor != common.Hash{} }

// Block converts At or Since to a block of one of the chains.
func (f *Factory) Block(c Chain, at uint64) uint64 {
	if !f.Super() {
		return at
	}
	genesis := c.Rollup.Genesis
	return genesis.L2.Number + (max(at, genesis.L2Time)-genesis.L2Time)/c.Rollup.BlockTime
}

// Route is the path below a node's RPC that serves the factory's roots. joint are the chains that have their super roots
// together with its first chain there, ascending.
func (f *Factory) Route(joint []uint64) (string, error) {
	outside := func(c Chain) bool { return !slices.Contains(joint, c.ID) }
	switch {
	case len(f.Chains) == 1:
		return ChainRoute(f.Chains[0].ID), nil
	case len(f.Chains) == len(joint) && !slices.ContainsFunc(f.Chains, outside):
		return SetRoute(joint[0]), nil
	}
	return "", fmt.Errorf("%s share the factory %s, and this node's super roots cover the chains %v: give op-node a dependency set that has only these chains", Names(f.Chains), f.Address, joint)
}

// ChainRoute is the path below a node's RPC that serves one chain.
func ChainRoute(chain uint64) string { return fmt.Sprint("/", chain) }

// SetRoute is the path below a node's RPC that serves the super roots of a chain's dependency set.
func SetRoute(chain uint64) string { return fmt.Sprint("/sets/", chain) }

// RootAt asks a node, at the Route, what it has in the place of the anchor.
func (f *Factory) RootAt(ctx context.Context, call func(ctx context.Context, result any, method string, args ...any) error) (common.Hash, error) {
	if !f.Super() {
		var output eth.OutputResponse
		err := call(ctx, &output, "optimism_outputAtBlock", hexutil.Uint64(f.At))
		return common.Hash(output.OutputRoot), err
	}
	var super eth.SuperRootAtTimestampResponse
	if err := call(ctx, &super, "superroot_atTimestamp", hexutil.Uint64(f.At)); err != nil {
		return common.Hash{}, err
	}
	if super.Data == nil {
		return common.Hash{}, fmt.Errorf("its blocks are safe only up to %d", super.CurrentSafeTimestamp)
	}
	return common.Hash(super.Data.SuperRoot), nil
}

// Part returns the factory as one of its chains sees it: the anchor is that chain's output root, at a block number.
// A super root that no game has claimed has no known parts, which is ErrNoAnswer.
func (f *Factory) Part(ctx context.Context, l1 ethereum.ContractCaller, c Chain) (*Factory, error) {
	part := &Factory{Address: f.Address, Chains: []Chain{c}, Type: gametypes.CannonGameType, Anchor: f.Anchor, At: f.Block(c, f.At)}
	if !f.Super() {
		return part, nil
	}
	r := &reader{ctx: ctx, l1: l1}
	game := r.address(c.Registry, "anchorGame()")
	var at uint64
	r.call(game, "l2SequenceNumber()", "uint64", nil, &at) // the anchor may have moved since f was read
	r.call(game, "rootClaimByChainId(uint256)", "bytes32", []any{new(big.Int).SetUint64(c.ID)}, &part.Anchor)
	part.At = f.Block(c, at)
	return part, r.err
}

// Names returns "chain 901", or "chains 901, 902".
func Names(chains []Chain) string {
	var ids []string
	for _, c := range chains {
		ids = append(ids, fmt.Sprint(c.ID))
	}
	if len(ids) == 1 {
		return "chain " + ids[0]
	}
	return "chains " + strings.Join(ids, ", ")
}

// ReadChain asks a chain's portal.
func ReadChain(ctx context.Context, l1 ethereum.ContractCaller, cfg *rollup.Config) (Chain, error) {
	r := &reader{ctx: ctx, l1: l1}
	portal := cfg.DepositContractAddress
	c := Chain{ID: cfg.L2ChainID.Uint64(), Rollup: cfg}
	c.Factory = r.address(portal, "disputeGameFactory()")
	c.Registry = r.address(portal, "anchorStateRegistry()")
	r.optional(func() { c.Lockbox = r.address(portal, "ethLockbox()") })
	if c.Lockbox == (common.Address{}) {
		c.Lockbox = portal
	}
	return c, r.err
}

// ByFactory groups chains, and keeps their order.
func ByFactory(chains []Chain) (groups [][]Chain) {
	for _, c := range chains {
		i := slices.IndexFunc(groups, func(g []Chain) bool { return g[0].Factory == c.Factory })
		if i < 0 {
			groups = append(groups, []Chain{c})
		} else {
			groups[i] = append(groups[i], c)
		}
	}
	return groups
}

// ReadFactory reads the anchor of one of the groups of ByFactory.
func ReadFactory(ctx context.Context, l1 ethereum.ContractCaller, chains []Chain) (*Factory, error) {
	r := &reader{ctx: ctx, l1: l1}
	registry := chains[0].Registry
	f := &Factory{Address: chains[0].Factory, Chains: chains}
	r.call(registry, "respectedGameType()", "uint32", nil, (*uint32)(&f.Type))
	r.call(registry, "getAnchorRoot()", "bytes32,uint64", nil, &f.Anchor, &f.At)
	f.Since = f.At
	if game := r.address(registry, "anchorGame()"); game != (common.Address{}) {
		start := "startingOutputRoot()"
		if f.Super() {
			start = "startingProposal()"
		}
		root, at := Placeholder, f.At
		r.optional(func() { r.call(game, start, "bytes32,uint64", nil, &root, &at) }) // a game that is won at once has none
		if root != Placeholder {
			f.Since = at
		}
	}
	return f, r.err
}

// reader calls contracts until a call fails, and keeps that error.
type reader struct {
	ctx context.Context
	l1  ethereum.ContractCaller
	err error
}

func (r *reader) call(to common.Address, signature, returns string, args []any, results ...any) {
	if r.err != nil {
		return
	}
	if err := r.try(to, w3.MustNewFunc(signature, returns), args, results); err != nil {
		r.err = fmt.Errorf("%s of %s on L1: %w", signature, to, err)
	}
}

func (r *reader) try(to common.Address, function *w3.Func, args, results []any) error {
	input, err := function.EncodeArgs(args...)
	if err != nil {
		return err
	}
	var latest *big.Int
	output, err := r.l1.CallContract(r.ctx, ethereum.CallMsg{To: &to, Data: input}, latest)
	if answer, ok := errors.AsType[rpc.Error](err); ok && strings.Contains(strings.ToLower(answer.Error()), "revert") {
		return ErrNoAnswer
	}
	if err != nil {
		return err
	}
	if len(output) == 0 {
		return ErrNoAnswer
	}
	return function.DecodeReturns(output, results...)
}

// optional is for functions that not every release of a contract has. Any other failure still counts.
func (r *reader) optional(calls func()) {
	if r.err != nil {
		return
	}
	calls()
	if errors.Is(r.err, ErrNoAnswer) {
		r.err = nil
	}
}

func (r *reader) address(to common.Address, signature string, args ...any) (result common.Address) {
	r.call(to, signature, "address", args, &result)
	return result
}

func (r *reader) flag(to common.Address, signature string, args ...any) (result bool) {
	r.optional(func() { r.call(to, signature, "bool", args, &result) })
	return result
}
