package system

import (
	"math/big"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/lonegeth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

const (
	// staleJournalGeth is the op-geth of the last release that keeps its journal of states after a rewind.
	staleJournalGeth = "v0.1.5-op-geth"
	stateJournal     = "triedb/merkle.journal"
)

// op-geth keeps the states of the newest 128 blocks apart. Older ones go to a write buffer, which it flushes every 128 blocks.
// So after a clean stop at block 330 its database has the state of block 128, and its journal a buffer with blocks 129 to 202.
const (
	stoppedAt = 330
	inBuffer  = 160
)

var gethSetups = []lonegeth.Setup{lonegeth.Default, lonegeth.KeepProofs}

// rewind is a reorg after such a stop. A crash follows.
type rewind struct {
	name   string
	to     uint64
	blocks int // that are built on it
	// stopFails has op-geth sync its state history, and then fail to replace its journal. So does a kill during a stop, or a full
	// disk. A kill at another time takes the newest history too.
	stopFails bool
}

var (
	// The state history ends before the journal's buffer does.
	shortHistory = rewind{"IntoTheBuffer", inBuffer, 5, false}
	// It is long enough again, but has other blocks. The buffer has not been flushed since.
	otherHistory = rewind{"IntoTheBufferAndFarOn", inBuffer, 200, true}
)

// restarted runs a program that has a journal of its last stop, and frozen blocks.
func restarted(t *testing.T, program string, finalized uint64) (*lonegeth.Geth, *lonegeth.Chain) {
	g, chain := lonegeth.New(t, program, lonegeth.Default), &lonegeth.Chain{Finalized: finalized}
	require.NoError(t, g.Start())
	chain.Extend(stoppedAt)
	require.NoError(t, g.Follow(chain))
	require.NoError(t, g.Stop())
	require.FileExists(t, g.Path(stateJournal))
	require.NoError(t, g.Start())
	awaitFrozen(t, g, chain)
	return g, chain
}

// crashAfter leaves the data directory of a program that has crashed after a rewind.
func crashAfter(t *testing.T, program string, r rewind) (*lonegeth.Geth, *lonegeth.Chain) {
	g, chain := restarted(t, program, 8)
	chain.Fork(r.to, r.blocks)
	require.NoError(t, g.Follow(chain))
	if !r.stopFails {
		g.Kill()
		return g, chain
	}
	obstacle := g.Path(stateJournal + ".tmp")
	require.NoError(t, os.Mkdir(obstacle, 0o755))
	require.NoError(t, g.Stop())
	require.NoError(t, os.Remove(obstacle))
	return g, chain
}

func awaitFrozen(t *testing.T, g *lonegeth.Geth, chain *lonegeth.Chain) {
	t.Helper()
	wait.Until(t, func() bool { return g.Frozen() == chain.Finalized+1 }, "the finalized blocks are not in the freezer")
}

// recovers starts op-geth. It must have kept its finalized blocks, take the others again, and build on.
func recovers(t *testing.T, g *lonegeth.Geth, chain *lonegeth.Chain) {
	t.Helper()
	require.NoError(t, g.Start())
	require.GreaterOrEqual(t, must.Get(g.Client().BlockNumber(t.Context())), chain.Finalized, "the head after the start")
	chain.Extend(3)
	require.NoError(t, g.Follow(chain))
	g.Check(chain, 10)
}

// Stage: all
func TestGethStartsAfterRewindAndCrash(t *testing.T) {
	program := systemtest.Program(t, "op-geth")
	for _, r := range []rewind{{"Nowhere", stoppedAt, 5, false}, {"BeforeTheBuffer", 10, 5, false}, shortHistory, otherHistory} {
		t.Run(r.name, func(t *testing.T) {
			g, chain := crashAfter(t, program, r)
			recovers(t, g, chain)
		})
	}
}

// TestGethStartsAfterCrashInSetHead kills op-geth when its head is half way back. It has not yet deleted any block then.
//
// Stage: all
func TestGethStartsAfterCrashInSetHead(t *testing.T) {
	program := systemtest.Program(t, "op-geth")
	for name, finalized := range map[string]uint64{"AboveTheFreezer": 8, "InTheFreezer": 190} {
		t.Run(name, func(t *testing.T) {
			g, chain := restarted(t, program, finalized)
			ended := make(chan error)
			go func() { ended <- g.SetHead(10) }()
			wait.Until(t, func() bool { return must.Get(g.Client().BlockNumber(t.Context())) < inBuffer }, "the head does not go back")
			g.Kill()
			<-ended
			require.NoError(t, g.Start())
			chain.Extend(3)
			require.NoError(t, g.Follow(chain))
			g.Check(chain, 10)
		})
	}
}

// TestStuckGethGetsOut takes the runbook's ways out, with directories that an earlier op-geth has left with a stale journal.
//
// Stage: all
func TestStuckGethGetsOut(t *testing.T) {
	old, current := systemtest.Program(t, staleJournalGeth), systemtest.Program(t, "op-geth")
	stuck := func(t *testing.T) (*lonegeth.Geth, *lonegeth.Chain) {
		g, chain := crashAfter(t, old, shortHistory)
		err := g.Start()
		require.ErrorIs(t, err, lonegeth.ErrExited)
		require.ErrorContains(t, err, "gap between state [#203] and state history [#161]")
		return g, chain
	}
	t.Run("ByUpgrade", func(t *testing.T) {
		g, chain := stuck(t)
		g.Program = current
		recovers(t, g, chain)
		g.Kill()
		g.Program = old // the stale journal must not wait for a rollback
		recovers(t, g, chain)
	})
	t.Run("WithoutTheJournal", func(t *testing.T) {
		g, chain := stuck(t)
		require.NoError(t, os.Remove(g.Path(stateJournal)))
		recovers(t, g, chain)
	})
	t.Run("OtherHistoryLosesTheChain", func(t *testing.T) { // so the next two have a fault to mend
		g, chain := crashAfter(t, old, otherHistory)
		require.NoError(t, g.Start())
		require.Zero(t, must.Get(g.Client().BlockNumber(t.Context())))
		require.ErrorContains(t, g.Follow(chain), "SYNCING")
	})
	t.Run("OtherHistoryByUpgrade", func(t *testing.T) {
		g, chain := crashAfter(t, old, otherHistory)
		g.Program = current
		recovers(t, g, chain)
	})
	t.Run("OtherHistoryWithoutTheJournal", func(t *testing.T) {
		g, chain := crashAfter(t, old, otherHistory)
		require.NoError(t, os.Remove(g.Path(stateJournal)))
		recovers(t, g, chain)
	})
}

// TestGethDataAcrossVersions hands a data directory back and forth between two versions. Each must serve all that the other has
// stored, before it is given any block.
//
// Stage: all
func TestGethDataAcrossVersions(t *testing.T) {
	old, current := systemtest.Program(t, staleJournalGeth), systemtest.Program(t, "op-geth")
	for _, setup := range gethSetups {
		t.Run(string(setup), func(t *testing.T) {
			g, chain := lonegeth.New(t, old, setup), new(lonegeth.Chain)
			var waiting []*types.Transaction
			hasAll := func() {
				g.Check(chain, 1)
				oldest := chain.Head() - 127 // from the journal
				if setup == lonegeth.KeepProofs {
					oldest = 1
				}
				for number := oldest; number <= chain.Head(); number++ {
					wait.Until(t, func() bool { return g.ServesState(chain, number) }, "block %d has no state", number)
				}
				for _, tx := range waiting {
					wait.Until(t, func() bool {
						_, pending, err := g.Client().TransactionByHash(t.Context(), tx.Hash())
						return err == nil && pending
					}, "the pool has lost nonce %d", tx.Nonce())
				}
			}
			require.NoError(t, g.Start())
			for turn, next := range []string{current, old, current} {
				maps := g.LogIndex().MapsAfterLast
				chain.Extend(stoppedAt, waiting...)
				chain.Finalized = chain.Head() - 200
				require.NoError(t, g.Follow(chain))
				waiting = []*types.Transaction{poolTransfer(2 * turn), poolTransfer(2*turn + 1)}
				for _, tx := range waiting {
					require.NoError(t, g.Client().SendTransaction(t.Context(), tx))
				}
				g.Check(chain, 50)
				require.Greater(t, g.LogIndex().MapsAfterLast, max(maps, 1), "each version completes a map of the log index")
				// The same version freezes its blocks, at a start.
				require.NoError(t, g.Stop())
				require.NoError(t, g.Start())
				awaitFrozen(t, g, chain)
				g.Check(chain, 50)
				require.NoError(t, g.Stop())
				require.FileExists(t, g.Path(stateJournal))

				g.Program = next
				require.NoError(t, g.Start())
				require.Equal(t, chain.Finalized+1, g.Frozen())
				hasAll()
			}
			// The state history that both have written reaches back.
			chain.Fork(chain.Finalized, 3)
			require.NoError(t, g.Follow(chain))
			require.NoError(t, g.SetHead(10))
			require.NoError(t, g.Follow(chain))
			g.Check(chain, 10)
		})
	}
}

func poolTransfer(nonce int) *types.Transaction {
	key := must.Get(must.Get(genesis.DevKeys()).User(0))
	self := crypto.PubkeyToAddress(key.PublicKey)
	return types.MustSignNewTx(key, types.LatestSignerForChainID(big.NewInt(chainA)), &types.DynamicFeeTx{
		Nonce: uint64(nonce), To: &self, Gas: params.TxGas, GasTipCap: big.NewInt(params.GWei), GasFeeCap: big.NewInt(10 * params.GWei),
	})
}

// TestGethStartsAfterAnyCrash draws what op-geth does, and when it is killed. A seed repeats the steps, but not the instruction
// at which a kill arrives. The log has the steps.
//
// Stage: all
func TestGethStartsAfterAnyCrash(t *testing.T) {
	program := systemtest.Program(t, "op-geth")
	for i, setup := range gethSetups {
		t.Run(string(setup), func(t *testing.T) {
			seed := systemtest.Seed(t, 1)
			h := &gethHistory{t: t, Geth: lonegeth.New(t, program, setup), random: rand.New(rand.NewPCG(seed, uint64(i)))}
			require.NoError(t, h.Start())
			h.chain.Extend(stoppedAt)
			require.NoError(t, h.Follow(&h.chain))
			for range 20 {
				h.step()
			}
		})
	}
}

type gethHistory struct {
	*lonegeth.Geth
	t      *testing.T
	random *rand.Rand
	chain  lonegeth.Chain
}

// step does one thing, which a crash may interrupt or follow. op-geth must then get to the chain's head.
func (h *gethHistory) step() {
	if h.random.IntN(2) == 0 { // which leaves a journal
		h.Note("clean restart")
		require.NoError(h.t, h.Stop())
		require.NoError(h.t, h.Start())
	}
	draws := []func() (action func() error){h.build, h.reorg, h.reorg, h.setHead, h.finalize}
	action := draws[h.random.IntN(len(draws))]()
	switch h.random.IntN(6) {
	case 0:
		require.NoError(h.t, action())
	case 1:
		require.NoError(h.t, action())
		h.Note("stop")
		h.killDuring(h.Stop)
		h.startAfterCrash()
	case 2, 3:
		require.NoError(h.t, action())
		h.Note("kill")
		h.Kill()
		h.startAfterCrash()
	default:
		h.killDuring(action)
		h.startAfterCrash()
	}
	h.chain.Extend(1) // a rewind to a recent block moves the head only with the next one
	require.NoError(h.t, h.Follow(&h.chain))
	h.Check(&h.chain, 25)
}

func (h *gethHistory) follow() error { return h.Follow(&h.chain) }

// count is as likely to be within op-geth's 128 recent states as beyond them.
func (h *gethHistory) count() int {
	if h.random.IntN(2) == 0 {
		return 1 + h.random.IntN(20)
	}
	return 120 + h.random.IntN(140)
}

// back draws a block before the head.
func (h *gethHistory) back() uint64 { return h.chain.Head() - min(uint64(h.count()), h.chain.Head()) }

func (h *gethHistory) build() func() error {
	h.chain.Extend(h.count())
	h.Note("build to %d", h.chain.Head())
	return h.follow
}

func (h *gethHistory) reorg() func() error {
	after := max(h.back(), h.chain.Finalized)
	h.chain.Fork(after, h.count())
	h.Note("reorg after %d, to %d", after, h.chain.Head())
	return h.follow
}

// setHead may delete finalized blocks too. They come back as they were.
func (h *gethHistory) setHead() func() error {
	to := h.back()
	if h.random.IntN(2) == 0 && to >= h.chain.Finalized {
		h.chain.Fork(to, h.count())
	}
	h.Note("debug_setHead to %d, and then to %d", to, h.chain.Head())
	return func() error { return h.SetHead(to) }
}

func (h *gethHistory) finalize() func() error {
	h.chain.Finalized = max(h.back(), h.chain.Finalized)
	h.Note("finalize %d", h.chain.Finalized)
	return h.follow
}

// killDuring kills op-geth between a millisecond and a second after an action has begun. Only the kill may fail the action.
func (h *gethHistory) killDuring(action func() error) {
	shortest := time.Millisecond << h.random.IntN(10)
	delay := pace.Of(shortest + time.Duration(h.random.Int64N(int64(shortest))))
	h.Note("kill within %v", delay)
	killed := make(chan struct{})
	kill := func() {
		h.Kill()
		close(killed)
	}
	timer := time.AfterFunc(delay, kill)
	err := action()
	if timer.Stop() {
		require.NoError(h.t, err)
		kill()
	}
	<-killed
}

// startAfterCrash may crash again, while op-geth repairs its data.
func (h *gethHistory) startAfterCrash() {
	for h.random.IntN(3) == 0 {
		h.Launch()
		h.killDuring(h.Await)
	}
	require.NoError(h.t, h.Start())
}
