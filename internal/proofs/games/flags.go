package games

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"

	gametypes "github.com/ethereum-optimism/optimism/op-challenger/game/types"
)

// The programs of upstream that work on a factory.
const (
	Proposer   = "op-proposer"
	Challenger = "op-challenger"
	Monitor    = "op-dispute-mon"
)

// Proposable says whether op-proposer v1.18 starts with the respected type. Earlier releases take any.
func (f *Factory) Proposable() bool {
	taken := []Type{
		gametypes.PermissionedGameType, gametypes.SuperPermissionedGameType, gametypes.CannonKonaGameType,
		gametypes.SuperCannonKonaGameType, gametypes.FastGameType,
	}
	return slices.Contains(taken, f.Type)
}

// Flags returns those that tie a program to the factory. url is the node's RPC with the factory's Route.
func (f *Factory) Flags(ctx context.Context, l1 ethereum.ContractCaller, program, url string) ([]string, error) {
	flags := []string{"--game-factory-address=" + f.Address.Hex()}
	if program == Proposer && f.Type == gametypes.ZKDisputeGameType { // their extra data begins with the parent's index, which op-proposer leaves out
		return nil, fmt.Errorf("the portal respects ZK games (type %d), and every proposal of op-proposer would revert: "+
			"give the chain's own proposer, such as op-zk-proposer, the factory %s and the URL %s for super roots", f.Type, f.Address, url)
	}
	if program == Proposer {
		source := "--rollup-rpc="
		if f.Super() {
			source = "--superroot-rpcs="
		}
		return append(flags, fmt.Sprint("--game-type=", uint32(f.Type)), source+url), nil
	}

	// Anybody can open a game of any type that the factory has, and the guardian can turn to it later.
	playable, err := f.playable(ctx, l1)
	if err != nil {
		return nil, err
	}
	if program == Challenger {
		if len(playable) == 0 && f.Type == gametypes.SuperPermissionedGameType {
			// op-challenger plays no such game, but it closes them, which moves the anchor. It needs some type to start.
			playable = []Type{gametypes.SuperCannonKonaGameType}
		}
		if len(playable) == 0 {
			return nil, fmt.Errorf("the factory %s has no games that op-challenger plays, and its portal respects type %d (%[2]s): use the programs of that type", f.Address, f.Type)
		}
		var names []string
		for _, t := range playable {
			names = append(names, t.String())
		}
		flags = append(flags, "--game-types="+strings.Join(names, ","))
	}
	types := append(playable, f.Type)
	if slices.ContainsFunc(types, isSuper) {
		flags = append(flags, "--superroot-rpc="+url)
	}
	if slices.ContainsFunc(types, func(t Type) bool { return !isSuper(t) }) {
		flags = append(flags, "--rollup-rpc="+url)
	}
	return flags, nil
}

func (f *Factory) playable(ctx context.Context, l1 ethereum.ContractCaller) (types []Type, _ error) {
	r := &reader{ctx: ctx, l1: l1}
	for _, t := range gametypes.PlayableGameTypes {
		if r.address(f.Address, "gameImpls(uint32)", uint32(t)) != (common.Address{}) {
			types = append(types, t)
		}
	}
	return types, r.err
}
