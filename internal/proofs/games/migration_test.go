package games_test

import (
	"context"
	"errors"
	"maps"
	"math/big"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/p2p"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/scripts"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
)

const finalityDelay = 77

// deployment has upstream's contracts for two chains, before opcm.migrate.
var deployment = sync.OnceValues(func() (*genesis.Output, error) {
	artifacts, err := genesis.FindArtifacts(".")
	if err != nil {
		return nil, err
	}
	cfg := genesis.DevConfig(artifacts, 1_800_000_000)
	cfg.OwnContracts, cfg.Lean, cfg.FinalityDelay = true, true, finalityDelay
	return genesis.Build(context.Background(), cfg)
})

// l1 is a state that a test changes, and then the RPC of a client that has it.
type l1 struct {
	*ethclient.Client
	*genesis.Output
	t           *testing.T
	state       *scripts.World
	owner, opcm common.Address

	gasCap           uint64
	ignoresOverrides bool
	refusesOverrides bool
}

func newL1(t *testing.T) *l1 {
	out, err := deployment()
	require.NoError(t, err)
	l := &l1{Output: out, t: t, state: scripts.NewWorld(genesis.DefaultL1ChainID, out.L1.Alloc), gasCap: ethconfig.Defaults.RPCGasCap}
	config := out.Addresses[901].SystemConfigProxy
	l.owner, l.opcm = l.address(config, "proxyAdminOwner()"), l.address(config, "lastUsedOPCM()")
	return l
}

// send is the owner's call.
func (l *l1) send(to common.Address, signature string, args ...any) []byte {
	input, err := w3.MustNewFunc(signature, "").EncodeArgs(args...)
	require.NoError(l.t, err)
	output, err := l.state.Call(l.owner, to, input)
	require.NoError(l.t, err, signature)
	return output
}

func (l *l1) address(of common.Address, getter string) common.Address {
	return common.BytesToAddress(l.send(of, getter))
}

func (l *l1) change(at common.Address, how func(*types.Account)) {
	account := l.state.Alloc()[at]
	how(&account)
	l.state.Load(types.GenesisAlloc{at: account})
}

func (l *l1) setCode(at common.Address, code []byte) {
	l.change(at, func(a *types.Account) { a.Code = code })
}

// raise adds one to the variable that a getter returns.
func (l *l1) raise(at common.Address, getter string) {
	was := common.BytesToHash(l.send(at, getter))
	raised := common.BigToHash(new(big.Int).Add(was.Big(), common.Big1))
	l.change(at, func(a *types.Account) {
		for slot, value := range maps.Clone(a.Storage) {
			if value == was {
				a.Storage[slot] = raised
			}
		}
	})
	require.Equal(l.t, raised[:], l.send(at, getter))
}

func (l *l1) Call(ctx context.Context, result any, method string, args ...any) error {
	if l.refusesOverrides {
		return errors.New("too many arguments")
	}
	if l.ignoresOverrides {
		args = args[:2]
	}
	return l.Client.Client().CallContext(ctx, result, method, args...)
}

// plan starts a client on the state, and asks it.
func (l *l1) plan() (*games.Migration, error) {
	stack, err := node.New(&node.Config{P2P: p2p.Config{NoDiscovery: true}})
	require.NoError(l.t, err)
	defer stack.Close()
	cfg, first := ethconfig.Defaults, *l.L1
	first.Alloc = l.state.Alloc()
	cfg.Genesis, cfg.SyncMode, cfg.RPCGasCap, cfg.RPCEVMTimeout = &first, ethconfig.FullSync, l.gasCap, 0
	_, err = eth.New(stack, &cfg)
	require.NoError(l.t, err)
	require.NoError(l.t, stack.Start())
	l.Client = ethclient.NewClient(stack.Attach())
	var chains []games.Chain
	for _, id := range []uint64{901, 902} {
		chain, err := games.ReadChain(l.t.Context(), l, l.Rollup[id])
		require.NoError(l.t, err)
		chains = append(chains, chain)
	}
	untested, err := games.Untested(l.t.Context(), l, chains)
	require.NoError(l.t, err)
	require.Empty(l.t, untested)
	return games.PlanMigration(l.t.Context(), l, chains, games.Shared{
		Anchor: common.Hash{7}, At: 1, Proposer: common.Address{8}, Prestate: common.Hash{9}, Bond: big.NewInt(1),
	})
}

func reverting(data ...byte) []byte {
	return program.New().Mstore(data, 0).Push(len(data)).Op(vm.PUSH0, vm.REVERT).Bytes()
}

func TestMigrationRunsOnce(t *testing.T) {
	l := newL1(t)
	require.Zero(t, common.BytesToHash(l.send(l.address(l.opcm, "contractsContainer()"), "devFeatureBitmap()")), "as on mainnet")
	l.setCode(l.owner, reverting()) // as a Safe does without signatures
	m, err := l.plan()
	require.NoError(t, err)
	require.Equal(t, [2]common.Address{l.owner, l.opcm}, [2]common.Address{m.Owner, m.OPCM})

	l.setCode(m.Owner, l.state.Alloc()[m.OPCM].Code)
	_, err = l.state.Call(m.Owner, m.Owner, m.Data)
	require.NoError(t, err)
	_, err = l.plan()
	require.ErrorAs(t, err, new(games.Refusal))
	require.ErrorContains(t, err, "chains 901, 902 already went through")
}

func TestMigrationIsRefused(t *testing.T) {
	for want, change := range map[string]func(*l1){
		`one ProxyAdmin owner \(chain 901: 0x\w+, chain 902: 0x0500`: func(l *l1) {
			l.send(l.Addresses[902].OpChainProxyAdminImpl, "transferOwnership(address)", common.Address{5})
		},
		`custom gas token.*\(chain 901: false, chain 902: true\)`: func(l *l1) {
			l.send(l.Addresses[902].SystemConfigProxy, "setFeature(bytes32,bool)", [32]byte(common.RightPadBytes([]byte("CUSTOM_GAS_TOKEN"), 32)), true)
		},
		"one finality delay": func(l *l1) {
			l.raise(l.Addresses[902].AnchorStateRegistryProxy, "disputeGameFinalityDelaySeconds()")
		},
		"one delay for bonds": func(l *l1) { l.raise(l.address(l.Addresses[902].SystemConfigProxy, "delayedWETH()"), "delay()") },
		// A requirement of a later release.
		"reverts with 0x01020304: decode": func(l *l1) { l.setCode(l.address(l.opcm, "opcmMigrator()"), reverting(1, 2, 3, 4)) },
		"reverts without a reason":        func(l *l1) { l.setCode(l.address(l.opcm, "opcmMigrator()"), reverting()) },
	} {
		l := newL1(t)
		change(l)
		_, err := l.plan()
		require.ErrorAs(t, err, new(games.Refusal), want)
		require.Regexp(t, want, err)
	}
}

func TestMigrationIsUnknownWithoutASimulation(t *testing.T) {
	for want, change := range map[string]func(*l1){
		"too many arguments":       func(l *l1) { l.refusesOverrides = true },
		"ignored the override":     func(l *l1) { l.ignoresOverrides = true },
		"may have been too little": func(l *l1) { l.gasCap = 2_000_000 },
	} {
		l := newL1(t)
		change(l)
		_, err := l.plan()
		require.ErrorContains(t, err, want)
		require.NotErrorAs(t, err, new(games.Refusal), want)
	}
}
