package bundlepool

import (
	"context"
	"fmt"
	"math/big"
	"math/rand"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// savedPool is a pool with its file. It counts the changes that it reports.
type savedPool struct {
	*Pool
	t       *testing.T
	file    string
	changes map[common.Hash]int
}

func newSavedPool(t *testing.T, cfg Config) *savedPool {
	p := &savedPool{t: t, file: filepath.Join(t.TempDir(), "bundles"), changes: map[common.Hash]int{}}
	cfg.Watcher = p
	p.start(cfg)
	return p
}

func (p *savedPool) BundleChanged(hash common.Hash) { p.changes[hash]++ }

func (p *savedPool) start(cfg Config) {
	p.Pool = intentPool(cfg)
	p.SetProtocol(protocol.V3)
	require.NoError(p.t, p.Load(p.file))
}

func (p *savedPool) save() { require.NoError(p.t, p.Save(p.file)) }

// execute runs bundles in the next slots. Block n is that of slot now+n.
func (p *savedPool) execute(slots, perSlot int) (all []common.Hash) {
	for range slots {
		slot := p.Slot() + 1
		p.Advance(slot)
		for i := range uint64(perSlot) {
			nonce := uint64(slot)*1000 + i
			e := add(p.t, p.Pool, bundle(slot+500, transfer("alice", chainA, nonce), transfer("alice", chainB, nonce)))
			require.NoError(p.t, p.Done(e.Hash, executed(e, slot, uint64(slot-now), "")))
			all = append(all, e.Hash)
		}
		p.save()
	}
	p.save()
	return all
}

// twins are a pool that archives nearly everything, and one that archives nothing.
type twins struct {
	t                *testing.T
	rng              *rand.Rand
	archiving, plain *savedPool
	sent             []*sequence.Bundle
	slot             sequence.Slot
}

// same does something to both, and expects the same results.
func (w *twins) same(what string, f func(p *savedPool) []any) {
	require.Equal(w.t, f(w.plain), f(w.archiving), what)
}

func results(values ...any) []any { return values }

func (w *twins) draw() *sequence.Bundle {
	nonce, expiry := uint64(w.rng.Intn(40)), w.slot+sequence.Slot(w.rng.Intn(30))
	switch w.rng.Intn(6) {
	case 0:
		tx := &types.DynamicFeeTx{Nonce: uint64(len(w.sent)), To: &common.Address{1}, Gas: 21000, GasTipCap: big.NewInt(1), GasFeeCap: big.NewInt(1)}
		return WalletTxBundle(chainA, sign("alice", chainA, tx), expiry)
	case 1:
		return intended(w.t, int64(nonce), func(in *intent.Intent) { in.Deadline = uint64(expiry) }, "alice")
	case 2:
		return bundle(expiry, transfer("bob", chainA, nonce), relayStep(chainC))
	}
	return bundle(expiry, transfer("carol", chainA, nonce), transfer("carol", chainB, uint64(w.rng.Intn(40))))
}

func (w *twins) runSlot() {
	w.slot++
	fresh, salt, late := []*sequence.Bundle{w.draw(), w.draw()}, fmt.Sprint(w.rng.Int()), w.rng.Intn(4) == 0
	if IsWalletTx(fresh[0]) { // they would share their transaction
		fresh = fresh[:1]
	}
	w.sent = append(w.sent, fresh...)
	w.same("a slot", func(p *savedPool) (out []any) {
		p.Advance(w.slot)
		for _, b := range fresh {
			out = append(out, results(p.Add(b)))
		}
		for _, e := range p.Pending(w.slot) {
			o := executed(e, w.slot, uint64(w.slot-now), salt)
			if late {
				o.Result.Items[0].GasUsed = 0
			}
			out = append(out, e.Hash, p.Done(e.Hash, o))
		}
		p.save()
		return out
	})
}

func (w *twins) act() {
	b := w.sent[w.rng.Intn(len(w.sent))]
	st, _ := w.plain.Status(b.Hash())
	chain := modelChains[w.rng.Intn(len(modelChains))]
	number := uint64(max(1, int(w.slot-now)-w.rng.Intn(12)))
	switch w.rng.Intn(16) {
	case 0:
		w.same("a reorg", func(p *savedPool) []any { return results(p.Replaced(chain, number)) })
	case 1, 2:
		w.same("a batch", func(p *savedPool) []any { p.Settled(chain, number); return nil })
	case 3:
		w.same("another block", func(p *savedPool) []any { p.Confirm(chain, number, nil); return nil })
	case 4:
		w.same("a resend", func(p *savedPool) []any { return results(p.Add(b)) })
	case 5:
		w.same("gossip", func(p *savedPool) []any { return results(p.Take(sequence.Submission{Bundle: b})) })
	case 6:
		w.same("a fill", func(p *savedPool) []any { return results(p.Reserved(chain, now+sequence.Slot(number))) })
	case 7, 8:
		for _, it := range st.Items {
			w.same("a result", func(p *savedPool) []any {
				p.Results(map[common.Hash]Ran{it.TxHash: {GasUsed: 7, Status: 1}})
				return nil
			})
		}
	case 9:
		w.same("a restart", func(p *savedPool) []any { p.save(); p.start(p.cfg); return nil })
	case 10: // the file is written, and outdated pages are still there
		w.same("a crash", func(p *savedPool) []any {
			err := p.store.write(p.file, false, 0)
			p.start(p.cfg)
			return results(err)
		})
	default:
		w.runSlot()
	}
}

func (w *twins) compare() {
	w.same("counts", func(p *savedPool) []any {
		return results(p.Stats(), p.changes, p.Unsettled(chainA), p.Unsettled(chainB))
	})
	for nonce, b := range w.sent {
		w.same("a bundle", func(p *savedPool) []any {
			out := results(p.Status(b.Hash()))
			e, ok := p.Get(b.Hash())
			if !ok {
				return out
			}
			if l := p.WalletTxByNonce(chainA, alice, uint64(nonce)); l != nil {
				out = append(out, l.Tx.Hash(), l.State, l.Slot, p.WalletTxByHash(chainA, l.Tx.Hash()).From)
			}
			return append(out, e.Bundle.Hash(), e.Senders, e.Bid.String(), e.Arrival, e.Size, e.Digest(), p.hasSeen(e.chainTx(0)))
		})
	}
}

func TestArchiveChangesNoAnswer(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &twins{t: t, rng: rand.New(rand.NewSource(seed)), slot: now, plain: newSavedPool(t, Config{})}
			w.archiving = newSavedPool(t, Config{MaxRecent: 1 + w.rng.Intn(12)})
			w.runSlot()
			mostPages := 0
			for range 150 {
				w.act()
				w.compare()
				mostPages = max(mostPages, len(w.archiving.archive.pages))
			}
			require.Positive(t, mostPages)
			require.NoError(t, w.archiving.Restore(w.archiving.Snapshot()))
			require.NoError(t, w.plain.Restore(w.plain.Snapshot()))
			w.compare()
		})
	}
}

// What slots go through and rewrite stays the same, and memory grows by the figure of docs/hardware.md.
func TestUnsafeBundlesCostLittle(t *testing.T) {
	p := newSavedPool(t, Config{})
	p.cfg.Watcher = nil
	p.execute(144, 64) // which also fills the memory of package recovered
	before := growth.LiveHeap()
	count := len(p.execute(96, 64))
	require.Less(t, (growth.LiveHeap()-before)/int64(count), int64(400), "bytes of heap for a bundle")
	require.Equal(t, 240*64, p.Stats().Executed)
	require.Less(t, len(p.active), 1300)
	require.Less(t, growth.Size(p.file), int64(2<<20))
	runtime.KeepAlive(p)
}

func TestSafePagesAreForgotten(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 8, MaxFinished: 10})
	all := p.execute(30, 1)
	p.Settled(chainA, 30)
	p.Advance(now + 2*p.cfg.Retention)
	require.Equal(t, Executed, state(t, p.Pool, all[0]), "one batch is missing")
	p.Settled(chainB, 30)
	p.Advance(p.Slot() + safeGrace)
	require.Equal(t, Safe, state(t, p.Pool, all[0]))
	p.Advance(p.Slot() + 1)
	require.Equal(t, Safe, state(t, p.Pool, all[12]))
	_, err := p.Status(all[11])
	require.ErrorIs(t, err, ErrUnknownBundle)
	p.Advance(p.Slot() + p.cfg.Retention)
	p.save()
	require.Zero(t, p.Stats().Finished)
	require.Zero(t, growth.Size(p.file+archiveSuffix))
	require.Empty(t, p.archive.byKey)
	require.Empty(t, p.archivable)
}

func TestReorgReachesAllSafeBundles(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 8, MaxFinished: 10})
	all := p.execute(16, 1)
	p.Settled(chainA, 16)
	p.Settled(chainB, 16)
	again, _ := p.Replaced(chainA, 1)
	require.Equal(t, all, again)
}

func TestArchivedBundleKeepsItsReplacementID(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 1})
	e := add(t, p.Pool, paying("bob", 0, 100, &sequence.Terms{ReplacementID: common.Hash{1}}))
	require.NoError(t, p.Done(e.Hash, executed(e, now, 0, "")))
	p.execute(4, 1)
	require.NotNil(t, p.archive.find(e.Hash))
	other := paying("bob", 1, 1000, &sequence.Terms{ReplacementID: common.Hash{1}})
	_, err := p.Add(other)
	require.ErrorIs(t, err, ErrUnderpriced)
	p.Settled(chainA, 1)
	p.Settled(chainB, 1)
	add(t, p.Pool, other)
}

// Earlier releases wrote all bundles to the pool's file.
func TestLongFileMovesToArchive(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{})
	all := p.execute(100, 1)
	p.Advance(now + 700)
	p.Replaced(chainA, 100)
	p.Replaced(chainB, 100)
	p.Replaced(chainA, 99)
	p.save()
	old, size := p.Pool, growth.Size(p.file)
	require.Equal(t, Undone, state(t, old, all[99]))
	require.Equal(t, Pending, state(t, old, all[98]))
	for range 2 {
		p.start(Config{MaxRecent: 8})
		p.save()
		p.save()
		require.Less(t, growth.Size(p.file), size/5)
		for _, hash := range all {
			require.Equal(t, must(old.Status(hash)), must(p.Status(hash)))
		}
	}
}

func TestArchiveGoesWithItsFileAndChains(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]func(*savedPool){
		"the file is moved away": func(p *savedPool) { require.NoError(t, os.Remove(p.file)); p.start(p.cfg) },
		"a chain has left":       func(p *savedPool) { p.start(Config{Chains: []sequence.ChainID{chainA}}) },
	} {
		p := newSavedPool(t, Config{MaxRecent: 8})
		p.execute(20, 1)
		restart(p)
		p.save()
		require.Zero(t, p.Stats().Executed, name)
		require.Zero(t, growth.Size(p.file+archiveSuffix), name)
	}
}

func TestDepartedChainBringsNoPageBack(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 8})
	var staying []common.Hash
	for nonce := range uint64(30) {
		p.execute(1, 1)
		e := add(t, p.Pool, bundle(p.Slot()+500, transfer("bob", chainA, nonce)))
		require.NoError(t, p.Done(e.Hash, executed(e, p.Slot(), uint64(p.Slot()-now), "")))
		staying = append(staying, e.Hash)
	}
	p.save()
	p.start(Config{Chains: []sequence.ChainID{chainA}})
	require.LessOrEqual(t, len(p.active), 8, "bundles in memory")
	require.Equal(t, len(staying), p.Stats().Executed)
	again, _ := p.Replaced(chainA, 1)
	require.Equal(t, staying, again)
}

func TestConfirmedPagesAreNotComparedAgain(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 4})
	p.execute(4, 1)
	head := eth.BlockID{Hash: common.Hash{1}, Number: 2}
	p.ConfirmedIn(chainA, head)
	p.execute(3, 1)
	p.start(p.cfg)
	require.Equal(t, []uint64{3, 4, 5, 6, 7}, p.Unconfirmed(chainA, 0, func(id eth.BlockID) bool { return id == head }))
	require.Len(t, p.Unconfirmed(chainA, 0, func(eth.BlockID) bool { return false }), 7, "on another branch")

	p.ConfirmedIn(chainB, eth.BlockID{Hash: common.Hash{2}, Number: 20})
	p.execute(6, 1)
	require.Contains(t, p.Unconfirmed(chainB, 0, func(eth.BlockID) bool { return true }), uint64(8), "executed after the confirmation")
}

// Damage never makes a bundle unknown or safe, and a reorg that it hides is not saved as done.
func TestDamagedPage(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 1})
	first := p.execute(3, 1)[0]
	path := p.archive.pages[0].path
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, seed := range testflags.Seeds(200) {
		at := rand.New(rand.NewSource(seed)).Intn(len(whole))
		for _, data := range [][]byte{flipped(whole, at), whole[:at]} {
			require.NoError(t, os.WriteFile(path, data, 0o600))
			q := newPool(p.cfg)
			err := q.Load(p.file)
			if err == nil {
				_, err = q.Status(first)
				require.ErrorContains(t, err, "cannot read")
				q.Replaced(chainA, 1)
				q.Settled(chainA, 9)
				q.Settled(chainB, 9)
				require.Zero(t, q.Stats().Finished)
				err = q.Save(p.file)
			}
			require.ErrorIs(t, err, ErrDamaged)
			require.ErrorContains(t, err, path)
		}
	}
	require.NoError(t, os.Remove(path)) // as the error says
	p.start(p.cfg)
	require.Equal(t, 2, p.Stats().Executed)
}

func TestBundlesStayKnownWhileTheyMove(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{MaxRecent: 8})
	all := p.execute(20, 1)
	ctx, stop := context.WithCancel(t.Context())
	var others sync.WaitGroup
	others.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			if _, err := p.Status(all[n%len(all)]); err != nil {
				t.Error(err)
			}
			if n%50 == 0 {
				p.Reserved(chainA, now) // brings all pages back
			}
		}
	})
	more := p.execute(50, 1)
	stop()
	others.Wait()
	p.start(p.cfg)
	require.Equal(t, len(slices.Concat(all, more)), p.Stats().Executed)
}

func TestLoadStops(t *testing.T) {
	t.Parallel()
	p := newSavedPool(t, Config{})
	p.execute(1, 1)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := newPool(Config{}).LoadContext(ctx, p.file)
	require.ErrorIs(t, err, context.Canceled)
	require.NotErrorIs(t, err, ErrDamaged)
}
