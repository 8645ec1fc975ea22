package system

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
)

// TestAdopting takes the steps of docs/adopting.md with the programs that an operator has: our op-node takes over one
// chain and then a second, on the clients with which upstream's op-nodes sequence them, and gives them back.
//
// Stage: all
func TestAdopting(t *testing.T) {
	a := newAdoption(t)
	stopStock := a.startStockNodes()
	a.restartBatchers(chainA, chainB)
	a.awaitSafe(3)
	stop := a.adoptAlone(stopStock[chainA])

	last := a.stopSequencers(chainA, chainB)
	stop()
	stopStock[chainB]()
	stop = a.startOwnNode(append(a.ownArgs(a.clients), "--shared-sequencer.engines.public=902="+a.clients[chainB].WS()), chainA, chainB)
	a.ask(chainA, nil, "admin_startSequencer", last[chainA]) // our op-node remembers the stop
	a.restartBatchers(chainA, chainB)
	a.goesOn(last)
	a.until("status to find nothing wrong", func(context.Context) (bool, error) {
		_, code := a.cli("", "status", "--rpc", a.shared, "--node-rpc", a.node)
		return code == commands.ExitOK, nil
	})
	b, _ := a.bridgeBy(devnet.NewBundle(a.remote()), a.user(2), chainA, chainB)
	st, err := b.Execute(a.ctx)
	require.NoError(t, err)
	txs, err := devnet.ReadExecuted(a.ctx, st, a.remote().Eth)
	require.NoError(t, err)
	a.together(txs)
	a.awaitSafe(txs[0].BlockNumber)

	last = a.stopSequencers(chainA, chainB)
	stop()
	a.startStockNodes()
	a.restartBatchers(chainA, chainB)
	a.goesOn(last)
	a.awaitSafe(txs[0].BlockNumber + 3)
	for _, tx := range txs {
		h, err := a.eth[tx.Chain].HeaderByNumber(a.ctx, bigInt(tx.BlockNumber))
		require.NoError(t, err)
		require.Equal(t, tx.BlockHash, h.Hash(), "L1 has the bundle's block of chain %d", tx.Chain)
	}
}

// adoption is two chains with the clients that they keep, and whoever sequences them.
type adoption struct {
	*scenario // L1 and the genesis alone: what asks an operator does not work
	log       log.Logger
	fail      context.CancelCauseFunc
	programs  map[string]string // paths by name
	clients   map[uint64]*devnet.Geth
	eth       map[uint64]*ethclient.Client
	rollup    map[uint64]string // RPC of the op-node that sequences a chain now
	batchers  map[uint64]func() // stop them

	nodePort, sharedPort int // of our op-node
	node, shared         string
}

func newAdoption(t *testing.T) *adoption {
	programs := map[string]string{}
	for _, name := range []string{"op-node", "stock-op-node", "op-batcher"} {
		programs[name] = systemtest.Program(t, name)
	}
	cfg := devnetConfig(t, logger(t))
	fund(&cfg)
	cfg.Engines = unpatched(t, &cfg)
	ctx, fail := context.WithCancelCause(systemtest.Context(t))
	cfg.Bare = true
	d, err := devnet.Start(ctx, cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Stop(context.WithoutCancel(ctx))) })
	a := &adoption{
		scenario: &scenario{t: t, ctx: ctx, Devnet: d}, log: cfg.Log, fail: fail, programs: programs,
		clients: map[uint64]*devnet.Geth{}, eth: map[uint64]*ethclient.Client{}, rollup: map[uint64]string{}, batchers: map[uint64]func(){},
		nodePort: freePort(t), sharedPort: freePort(t),
	}
	a.node, a.shared = localURL(a.nodePort), localURL(a.sharedPort)
	for _, id := range a.Chains() {
		g, err := a.StartFilteredClient(ctx, id, filepath.Join(a.Dir(), "client", strconv.FormatUint(id, 10)), a.shared)
		require.NoError(t, err)
		t.Cleanup(g.Kill)
		a.clients[id] = g
		a.eth[id] = a.dial(g.HTTP())
	}
	return a
}

// remote is our op-node with the chains' clients.
func (a *adoption) remote() devnet.Remote {
	return devnet.Remote{URL: a.shared, Eth: func(chain uint64) (*ethclient.Client, error) { return a.eth[chain], nil }}
}

func localURL(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }

// run starts a program. The test fails if it ends before it is stopped.
func (a *adoption) run(name string, args ...string) (stop func()) {
	a.t.Helper()
	last := ""
	p, err := devnet.StartChild(name, a.programs[name], args, func(line string) {
		a.log.Debug("Output", "program", name, "line", line)
		last = line
	})
	require.NoError(a.t, err)
	a.t.Cleanup(p.Kill)
	var stopped atomic.Bool
	go func() {
		if <-p.Done(); !stopped.Load() {
			a.fail(fmt.Errorf("%s ended by itself: %s", name, last))
		}
	}()
	return func() {
		stopped.Store(true)
		require.NoError(a.t, p.Stop(a.ctx))
	}
}

// commonArgs are those that upstream's op-node and ours share. L1 is faster than a real one.
func (a *adoption) commonArgs(port int) []string {
	return []string{
		"--l1", a.L1().HTTP(), "--l1.beacon", a.L1().Beacon(), "--l1.http-poll-interval=100ms",
		"--rpc.addr=127.0.0.1", "--rpc.port", strconv.Itoa(port), "--rpc.enable-admin",
	}
}

// startStockNodes has upstream's op-nodes sequence the chains.
func (a *adoption) startStockNodes() (stop map[uint64]func()) {
	a.t.Helper()
	stop = map[uint64]func(){}
	for id, g := range a.clients {
		port := freePort(a.t)
		a.rollup[id] = localURL(port)
		stop[id] = a.run("stock-op-node", append(a.commonArgs(port),
			"--l2", g.Auth(), "--l2.jwt-secret", g.JWTPath(), "--rollup.config", a.genesisFile(genesis.RollupFile(id)),
			"--rollup.l1-chain-config", a.genesisFile(genesis.L1File), "--interop.dependency-set", a.genesisFile(genesis.DepSetFile),
			"--l1.epoch-poll-interval=2s", "--sequencer.l1-confs=2", "--sequencer.enabled", "--p2p.disable", "--metrics.enabled=false")...)
	}
	return stop
}

// ownArgs are those of our op-node, as op-node/README.md has them. They lack the public RPC of chain B.
func (a *adoption) ownArgs(clients map[uint64]*devnet.Geth) []string {
	key, err := a.Keys().Relayer()
	require.NoError(a.t, err)
	args := append(a.commonArgs(a.nodePort),
		"--chains=901,902", "--data-dir", filepath.Join(a.Dir(), "node"),
		"--vn.all.rollup.l1-chain-config", a.genesisFile(genesis.L1File), "--dependency-set", a.genesisFile(genesis.DepSetFile),
		"--vn.all.l1.epoch-poll-interval=2s", "--vn.all.sequencer.l1-confs=2", "--disable-p2p",
		"--shared-sequencer.enabled", "--shared-sequencer.rpc.port", strconv.Itoa(a.sharedPort), "--shared-sequencer.relayer-key-file", a.saveKey(key),
		"--shared-sequencer.engines.public=901="+clients[chainA].WS())
	for id, g := range clients {
		vn := fmt.Sprintf("--vn.%d.", id)
		args = append(args, vn+"rollup.config", a.genesisFile(genesis.RollupFile(id)), vn+"l2", g.Auth(), vn+"l2.jwt-secret", g.JWTPath())
	}
	return args
}

func (a *adoption) startOwnNode(args []string, sequenced ...uint64) (stop func()) {
	a.t.Helper()
	for _, id := range sequenced {
		a.rollup[id] = fmt.Sprintf("%s/%d", a.node, id)
	}
	return a.run("op-node", args...)
}

// restartBatchers gives each chain's op-batcher the address of the op-node that sequences the chain now.
func (a *adoption) restartBatchers(chains ...uint64) {
	a.t.Helper()
	for _, id := range chains {
		if stop := a.batchers[id]; stop != nil {
			stop()
		}
	}
	for _, id := range chains {
		g := a.clients[id]
		a.ask(id, nil, "optimism_syncStatus") // op-batcher ends if op-node does not answer yet
		key, err := a.Keys().Batcher(id)
		require.NoError(a.t, err)
		a.batchers[id] = a.run("op-batcher",
			"--l1-eth-rpc", a.L1().HTTP(), "--l2-eth-rpc", g.HTTP(), "--rollup-rpc", a.rollup[id], "--private-key", hexutil.Encode(crypto.FromECDSA(key)),
			"--rpc.addr=127.0.0.1", "--rpc.port=0", "--max-channel-duration=1", "--sub-safety-margin=4", "--poll-interval=500ms",
			"--num-confirmations=1", "--txmgr.receipt-query-interval=200ms")
	}
}

func (a *adoption) genesisFile(name string) string { return filepath.Join(a.GenesisDir(), name) }

// ask calls a chain's op-node, as soon as it answers.
func (a *adoption) ask(chain uint64, into any, method string, args ...any) {
	a.t.Helper()
	a.until(fmt.Sprintf("%s of chain %d", method, chain), func(ctx context.Context) (bool, error) {
		c, err := gethrpc.DialContext(ctx, a.rollup[chain])
		if err != nil {
			return false, err
		}
		defer c.Close()
		return true, c.CallContext(ctx, into, method, args...)
	})
}

// stopSequencers returns the chains' last blocks, which the clients have.
func (a *adoption) stopSequencers(chains ...uint64) map[uint64]common.Hash {
	a.t.Helper()
	last := map[uint64]common.Hash{}
	for _, id := range chains {
		var hash common.Hash
		a.ask(id, &hash, "admin_stopSequencer")
		h, err := a.eth[id].HeaderByNumber(a.ctx, nil)
		require.NoError(a.t, err)
		require.Equal(a.t, hash, h.Hash(), "the last block of chain %d", id)
		last[id] = hash
	}
	return last
}

// goesOn waits until each chain has a block on top of its last one.
func (a *adoption) goesOn(last map[uint64]common.Hash) {
	a.t.Helper()
	for id, hash := range last {
		h, err := a.eth[id].HeaderByHash(a.ctx, hash)
		require.NoError(a.t, err)
		next := h.Number.Uint64() + 1
		require.NoError(a.t, a.remote().AwaitBlock(a.ctx, id, next))
		h, err = a.eth[id].HeaderByNumber(a.ctx, bigInt(next))
		require.NoError(a.t, err)
		require.Equal(a.t, hash, h.ParentHash, "chain %d goes on from its last block", id)
	}
}

// awaitSafe waits until L1 has a block of each chain.
func (a *adoption) awaitSafe(number uint64) {
	a.t.Helper()
	for _, id := range a.Chains() {
		a.until(fmt.Sprintf("block %d of chain %d to be safe", number, id), func(context.Context) (bool, error) {
			return a.safeHead(id).Number >= number, nil
		})
	}
}

func (a *adoption) safeHead(chain uint64) eth.L2BlockRef {
	a.t.Helper()
	var st eth.SyncStatus
	a.ask(chain, &st, "optimism_syncStatus")
	return st.SafeL2
}
