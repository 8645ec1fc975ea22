package bundlepool

import (
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// blockDisk starts a call, and returns once that waits for a page. The call goes on with finish, which waits for its end.
func (p *savedPool) blockDisk(call func()) (finish func()) {
	blocked, release, ended := make(chan struct{}, 1), make(chan struct{}), make(chan struct{})
	unblock := sync.OnceFunc(func() { close(release) })
	p.t.Cleanup(unblock)
	p.store.openPage = func(path string) (*os.File, error) {
		select {
		case blocked <- struct{}{}:
		default:
		}
		<-release
		return os.Open(path)
	}
	go func() {
		defer close(ended)
		call()
	}()
	wait.Next(p.t, blocked, "the call reads no page")
	require.True(p.t, p.mu.TryLock(), "the pool is locked during a read")
	p.mu.Unlock()
	return func() {
		unblock()
		wait.Next(p.t, ended)
	}
}

// archivedRelay is a pool whose oldest page has a bundle with a relay step, in block 1 of slot now+1.
type archivedRelay struct {
	*savedPool
	entry      *Entry
	own, relay common.Hash // its transactions on chains A and B
}

func newArchivedRelay(t *testing.T) archivedRelay {
	p := newSavedPool(t, Config{MaxRecent: 8})
	p.Advance(now + 1)
	e := add(t, p.Pool, bundle(now+500, transfer("bob", chainA, 0), relayStep(chainB)))
	o := executed(e, now+1, 1, "")
	o.Result.Items[0].GasUsed = 0 // for Results
	require.NoError(t, p.Done(e.Hash, o))
	p.execute(16, 1)
	require.NotNil(t, p.archive.find(e.Hash))
	return archivedRelay{p, e, o.Result.Items[0].TxHash, o.Result.Items[1].TxHash}
}

// staysOut asks as a fill of slot now+1 does.
func (p *savedPool) staysOut(chain sequence.ChainID, tx common.Hash) bool {
	return slices.Contains(p.Reserved(chain, now+1), tx) || p.Withholds(chain, tx)
}

func TestPoolAnswersWhileTheDiskIsBlocked(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(archivedRelay){
		"a reorg":          func(p archivedRelay) { p.Replaced(chainA, 1) },
		"another fill":     func(p archivedRelay) { p.Reserved(chainA, now) },
		"another block":    func(p archivedRelay) { p.Confirm(chainA, 1, nil) },
		"a new execution":  func(p archivedRelay) { _ = p.Done(p.entry.Hash, executed(p.entry, now+30, 30, "")) },
		"an agreed slot":   func(p archivedRelay) { p.Agreed(slotWith(p.entry.Bundle, 30), nil) },
		"a late result":    func(p archivedRelay) { p.Results(map[common.Hash]Ran{p.own: {GasUsed: 7, Status: 1}}) },
		"a status":         func(p archivedRelay) { _, _ = p.Status(p.entry.Hash) },
		"a snapshot":       func(p archivedRelay) { p.Snapshot() },
		"a start":          func(p archivedRelay) { _ = p.Load(p.file) },
		"another filename": func(p archivedRelay) { _ = p.Save(p.file + "2") },
	} {
		t.Run(name, func(t *testing.T) {
			p := newArchivedRelay(t)
			finish := p.blockDisk(func() { call(p) })
			defer finish()

			changed := p.Changed()
			e := add(t, p.Pool, bundle(now+500, transfer("carol", chainA, 0)))
			wait.Next(t, changed)
			require.Equal(t, []*Entry{e}, p.Pending(p.Slot()))
			require.Equal(t, Pending, state(t, p.Pool, e.Hash))
			require.Equal(t, 1, p.Stats().Pending)
			require.False(t, p.Reorged(e))
			require.Empty(t, p.Reserved(chainA, p.Slot()+1))
			require.Empty(t, p.Dropped(chainA))
			require.False(t, p.Withholds(chainA, e.Transactions[0].Hash()))
			require.NoError(t, p.Done(e.Hash, failed(Retry, "the block is full")))
		})
	}
}

func TestTransactionsStayOutOfFillsWhileTheirPageIsRead(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]bool{"a new page": false, "a page from before the start": true} {
		t.Run(name, func(t *testing.T) {
			p := newArchivedRelay(t)
			if restarts {
				p.start(p.cfg)
			}
			var again []common.Hash
			finish := p.blockDisk(func() { again, _ = p.Replaced(chainA, 1) })
			require.True(t, p.staysOut(chainA, p.own))
			require.True(t, p.staysOut(chainB, p.relay))
			require.Equal(t, restarts, p.staysOut(chainB, common.Hash{1}), "it may be a relay of the page")
			require.False(t, p.staysOut(chainC, common.Hash{1}))

			finish()
			require.Len(t, again, 17)
			require.Contains(t, p.Reserved(chainA, now+1), p.own)
			require.False(t, p.staysOut(chainB, common.Hash{1}))
		})
	}
}

// A fill asks Reserved before it runs, and Withholds afterwards.
func TestPageComesBackDuringAFill(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(archivedRelay){
		"for a reorg":      func(p archivedRelay) { p.Replaced(chainA, 1) },
		"for another fill": func(p archivedRelay) { p.Reserved(chainA, now) },
	} {
		t.Run(name, func(t *testing.T) {
			p := newArchivedRelay(t)
			finish := p.blockDisk(func() { call(p) })
			require.NotContains(t, p.Reserved(chainB, now+1), p.relay)
			finish()
			require.True(t, p.Withholds(chainB, p.relay))
			p.execute(1, 1) // which archives it again, unless it was replaced
			require.True(t, p.Withholds(chainB, p.relay))

			for _, e := range p.Pending(p.Slot()) {
				require.NoError(t, p.Done(e.Hash, executed(e, p.Slot(), 20, "again")))
			}
			p.Settled(chainA, 20)
			p.Settled(chainB, 20)
			require.False(t, p.Withholds(chainB, p.relay))
			p.Advance(p.Slot() + 1)
			require.Empty(t, p.omitted)
		})
	}
}

func TestFillOfALaterSlotWithholdsNothingAfterTheRead(t *testing.T) {
	t.Parallel()
	p := newArchivedRelay(t)
	finish := p.blockDisk(func() { p.Results(map[common.Hash]Ran{p.own: {GasUsed: 7, Status: 1}}) })
	p.Reserved(chainA, p.Slot()+1)
	finish()
	require.False(t, p.Withholds(chainA, p.own), "its messages may be relayed")
}

func TestChangesDuringARead(t *testing.T) {
	t.Parallel()
	settle := func(p archivedRelay) {
		p.Settled(chainA, 17)
		p.Settled(chainB, 17)
	}
	t.Run("its bundles become safe", func(t *testing.T) {
		p := newArchivedRelay(t)
		finish := p.blockDisk(func() { p.Reserved(chainA, now) })
		settle(p)
		finish()
		require.Equal(t, Safe, state(t, p.Pool, p.entry.Hash))
	})
	t.Run("its retention ends", func(t *testing.T) {
		p := newArchivedRelay(t)
		settle(p)
		finish := p.blockDisk(func() { p.Replaced(chainA, 1) })
		p.Advance(now + 2*p.cfg.Retention)
		require.Len(t, p.archive.pages, len(p.archive.reads), "none is forgotten")
		finish()
		require.Equal(t, Pending, state(t, p.Pool, p.entry.Hash))
	})
	t.Run("more bundles are archived", func(t *testing.T) {
		p := newArchivedRelay(t)
		var again []common.Hash
		finish := p.blockDisk(func() { again, _ = p.Replaced(chainA, 1) })
		p.execute(8, 1)
		require.Less(t, len(p.archive.reads), len(p.archive.pages))
		finish()
		require.Len(t, again, 17+8)
	})
	t.Run("the pool is restored", func(t *testing.T) {
		p := newArchivedRelay(t)
		finish := p.blockDisk(func() { p.Replaced(chainA, 1) })
		require.NoError(t, p.Restore(newPool(Config{}).Snapshot()))
		finish()
		require.Zero(t, p.Stats().Pending)
	})
}

func TestCallsShareARead(t *testing.T) {
	t.Parallel()
	p := newArchivedRelay(t)
	pages, opened := len(p.archive.pages), 0
	var other sync.WaitGroup
	p.store.openPage = func(path string) (*os.File, error) {
		opened++
		if opened == 1 {
			joined := make(chan struct{}, 1)
			other.Go(func() {
				p.mu.Lock()
				defer p.mu.Unlock()
				joined <- struct{}{}
				p.store.findToChange(p.entry.Hash)
			})
			wait.Next(t, joined)
		}
		return os.Open(path)
	}
	again, _ := p.Replaced(chainA, 1)
	other.Wait()
	require.Len(t, again, 17)
	require.Equal(t, pages, opened)
}

func TestUnconfirmedAsksWithoutTheLock(t *testing.T) {
	t.Parallel()
	p, asked := newSavedPool(t, Config{MaxRecent: 4}), false
	p.execute(4, 1)
	p.ConfirmedIn(chainA, eth.BlockID{Hash: common.Hash{1}, Number: 2})
	p.execute(3, 1)
	p.Unconfirmed(chainA, 0, func(eth.BlockID) bool {
		asked = true
		require.True(t, p.mu.TryLock())
		p.mu.Unlock()
		return true
	})
	require.True(t, asked)
}
