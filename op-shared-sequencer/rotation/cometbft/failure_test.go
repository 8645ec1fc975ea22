package cometbft

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// alone is a set of one operator: it agrees with itself, and needs no sync.
func alone(t *testing.T, prepare func(*fakeMachine, *Config)) (*cluster, *operator) {
	c := newCluster(t, 1, 1)
	c.pace.interval = 5 * time.Millisecond
	c.ops[0].prepare = prepare
	return c, c.ops[0]
}

func (o *operator) waitFatal() error {
	o.t.Helper()
	return wait.Next(o.t, o.fatal, "Fatal is called")
}

// An operator that stops in the middle of a slot receives the slot's subblocks again when it starts, and
// goes on after them.
func TestRestartMidSlot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4)
	c.stopAfter(5) // two of the second slot's three
	c.start()
	c.reach(5)
	o := c.ops[1]
	o.stop()
	c.stopAfter(0)
	stopped := o.machine.height()
	c.advance(2)
	o.start()
	c.wait("the replay", func() bool { return o.machine.height() >= stopped })
	c.advance(6)
	c.same()
	a, b := c.ops[0].rotation.app.current(), o.rotation.app.current()
	for a.Height != b.Height {
		a, b = c.ops[0].rotation.app.current(), o.rotation.app.current()
	}
	ea, err := a.Encode(nil)
	require.NoError(t, err)
	eb, err := b.Encode(nil)
	require.NoError(t, err)
	require.Equal(t, ea, eb, "the state after a replay is that of an operator that never stopped")
}

// The process may end between any two writes of a commit. Here it ends in the ways that
// leave the ledger and CometBFT's stores at different heights.
func TestCrashWindows(t *testing.T) {
	t.Parallel()
	boom := errors.New("killed here")
	for name, tt := range map[string]struct {
		prepare func(m *fakeMachine)
		forget  int // slots that the ledger loses
	}{
		"before the machine has the last subblock of a slot": {prepare: func(m *fakeMachine) {
			m.onCommit = func(_ context.Context, s *sequence.Subblock, h int) error { return failAt(s.Last() && h > 6, boom) }
		}},
		"before the machine has a subblock in the middle": {prepare: func(m *fakeMachine) {
			m.onCommit = func(_ context.Context, s *sequence.Subblock, h int) error { return failAt(s.Index == 1 && h > 6, boom) }
		}},
		"after the ledger's write, before CometBFT's": {prepare: func(m *fakeMachine) {
			m.afterward = func(s *sequence.Subblock, h int) error { return failAt(s.Last() && h > 6, boom) }
		}},
		"the ledger is slots behind": {prepare: func(m *fakeMachine) {
			m.afterward = func(s *sequence.Subblock, h int) error { return failAt(s.Last() && h > 12, boom) }
		}, forget: 3},
		"the ledger is empty": {prepare: func(m *fakeMachine) {
			m.afterward = func(s *sequence.Subblock, h int) error { return failAt(s.Last() && h > 6, boom) }
		}, forget: -1},
	} {
		t.Run(name, func(t *testing.T) {
			c, o := alone(t, func(m *fakeMachine, _ *Config) { tt.prepare(m) })
			o.start()
			require.ErrorIs(t, o.waitFatal(), boom)
			before, _ := o.machine.history()
			o.stop()
			if tt.forget < 0 {
				tt.forget = o.ledger.len()
			}
			o.ledger.forget(tt.forget)
			kept := 3 * o.ledger.len()

			o.prepare = nil
			o.start()
			c.reach(len(before) + 5)
			after, at := o.machine.history()
			require.Len(t, at, len(after)-kept, "only the heights after the ledger's last slot are committed again")
			for i := range before {
				require.Equal(t, before[i].Hash(), after[i].Hash(), "height %d", i+1)
			}
			o.stop()
			c.same()
		})
	}
}

func failAt(here bool, err error) error {
	if here {
		return err
	}
	return nil
}

// A ledger that does not belong to the consensus data is refused, with what to do.
func TestWrongData(t *testing.T) {
	t.Parallel()
	c, o := alone(t, nil)
	o.start()
	c.reach(10)
	o.stop()

	other, p := alone(t, nil)
	p.ledger = o.ledger
	require.ErrorContains(t, p.tryOpen(), "is of set")
	p.ledger = &memLedger{}
	other.genesis = c.genesis
	p.key = o.key
	p.ledger = o.ledger
	require.ErrorContains(t, p.tryOpen(), "they were lost, or are of another node")
	p.ledger = &memLedger{}
	require.ErrorContains(t, p.tryOpen(), "votes with", "another operator's vote key")

	require.NoError(t, os.Remove(filepath.Join(o.dir, signing.VoteStateFile)))
	require.ErrorContains(t, o.tryOpen(), "could vote twice")
}

// An operator does not start without the records of its votes and signatures. The mend that the error
// names works, and the operator signs no height twice.
func TestLostVotes(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]struct {
		files func(o *operator) []string
		want  string
		mend  func(o *operator) error
	}{
		"the log of the votes": {
			func(o *operator) []string { return []string{filepath.Join(o.dir, "data", "cs.wal")} }, "make an empty file in its place",
			func(o *operator) error {
				return errors.Join(os.MkdirAll(filepath.Join(o.dir, "data", "cs.wal"), 0o700), os.WriteFile(filepath.Join(o.dir, "data", "cs.wal", "wal"), nil, 0o600))
			},
		},
		"what was signed": {
			func(o *operator) []string { return []string{o.signed()} }, "could sign two subblocks",
			func(o *operator) error { return os.Remove(operators.SignStateLock(o.signed())) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 4, 4, leisurely)
			c.start()
			c.advance(4)
			o := c.ops[1]
			o.stop()
			for _, file := range lose.files(o) {
				require.NoError(t, os.RemoveAll(file))
			}
			for range 2 { // a failed start changes nothing
				require.ErrorContains(t, o.tryOpen(), lose.want)
			}
			c.advance(2)
			require.NoError(t, lose.mend(o))
			o.start()
			c.advance(5)
			c.same()
			evidence := c.ops[0].rotation.Evidence()
			require.Empty(t, evidence.Subblocks)
			require.Empty(t, evidence.Votes)
		})
	}
}

// CometBFT renames the file of its log when it is long, and makes the next one seconds later. An operator
// that ended in between has lost nothing.
func TestStopWhileLogIsRotated(t *testing.T) {
	t.Parallel()
	c, o := alone(t, nil)
	o.start()
	c.reach(5)
	o.stop()
	wal := filepath.Join(o.dir, "data/cs.wal", "wal")
	require.NoError(t, os.Rename(wal, wal+".000"))

	votes := t.TempDir() // it may also go on from a snapshot
	require.NoError(t, os.CopyFS(votes, os.DirFS(o.dir)))
	for _, dir := range SharedDirs() {
		require.NoError(t, os.RemoveAll(filepath.Join(votes, dir)))
	}
	require.NoError(t, CheckUnused(votes))

	o.start()
	c.reach(10)
}

func (o *operator) signed() string { return filepath.Join(o.dir, signing.SignerStateFile) }

// An operator whose keys have voted with another directory can start here, also when it is killed before
// it votes. One that has voted without an operator key can add one.
func TestVotesFromElsewhere(t *testing.T) {
	t.Parallel()
	c, o := alone(t, nil)
	key, err := os.ReadFile(filepath.Join(o.dir, signing.VoteKeyFile))
	require.NoError(t, err)
	o.dir = t.TempDir()
	_, err = ImportKeys(o.dir, key, []byte(`{"height":"1","round":0,"step":1}`), "", Protection{})
	require.NoError(t, err)
	o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.OperatorKey = nil }
	o.open()
	o.stop()
	require.FileExists(t, filepath.Join(o.dir, "data", "cs.wal", "wal"))
	require.NoFileExists(t, o.signed())
	o.prepare = nil
	o.open()
	signer, err := o.rotation.app.keys.Subblocks()
	require.NoError(t, err)
	require.EqualValues(t, 3, signer.Height())
	require.Zero(t, c.top())
}

// A call into the machine that does not return is fatal. A stop waits for it only until its context ends.
func TestWatchdogHungCall(t *testing.T) {
	t.Parallel()
	var hung, released atomic.Bool
	_, o := alone(t, func(m *fakeMachine, cfg *Config) {
		cfg.Clock = shiftedClock{clock.SystemClock, &hung}
		m.onCommit = func(ctx context.Context, _ *sequence.Subblock, h int) error {
			if h < 5 {
				return nil
			}
			hung.Store(true) // an hour passes
			<-ctx.Done()
			released.Store(true)
			return ctx.Err()
		}
	})
	o.start()
	require.ErrorContains(t, o.waitFatal(), "Commit at height 5 takes")
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, o.rotation.Stop(ctx), context.DeadlineExceeded)
	o.stop() // the call has been cancelled now
	require.True(t, released.Load())
}

// A stop cancels a turn that hangs at once.
func TestStopDuringTurn(t *testing.T) {
	t.Parallel()
	entered := make(chan struct{}, 1)
	_, o := alone(t, func(m *fakeMachine, cfg *Config) {
		cfg.Timeouts.Propose = never
		m.onPropose = func(ctx context.Context, h int) error {
			if h < 5 {
				return nil
			}
			entered <- struct{}{}
			<-ctx.Done()
			return ctx.Err()
		}
	})
	o.start()
	<-entered
	o.stop()
	require.Empty(t, o.fatal, "a stop is no failure")
}

// When CometBFT's consensus ends, the reason is reported.
func TestWatchdogConsensusFailure(t *testing.T) {
	t.Parallel()
	_, o := alone(t, func(m *fakeMachine, _ *Config) {
		m.onVerify = func(_ context.Context, s *sequence.Subblock) error {
			if s.Slot > 2 {
				panic("out of cheese")
			}
			return nil
		}
	})
	o.start()
	require.ErrorContains(t, o.waitFatal(), "out of cheese")
}

// The error says when the address is in use.
func TestPortInUse(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 1)
	c.ops[1].addr = c.ops[0].addr
	c.ops[0].start()
	c.wait("the first listens", func() bool { return c.ops[0].rotation.Status().Running })
	c.ops[1].start()
	require.ErrorContains(t, c.ops[1].waitFatal(), "address already in use")
}

// Old heights are deleted, but none that a restart needs.
func TestPruning(t *testing.T) {
	t.Parallel()
	var needed atomic.Uint64
	needed.Store(1 << 40)
	c, o := alone(t, func(_ *fakeMachine, cfg *Config) {
		cfg.KeepHeights = 20
		cfg.Retain = needed.Load
	})
	c.pace.interval = time.Microsecond
	c.stopAfter(retainEvery + 1)
	o.start()
	c.reach(retainEvery + 1)
	base := func() int64 { return o.rotation.node.Load().BlockStore().Base() }
	require.EqualValues(t, 80, base())
	needed.Store(130)
	c.stopAfter(0)
	c.reach(2*retainEvery + 1)
	require.EqualValues(t, 130, base(), "heights that others need are kept")
	o.stop()
	o.start()
	c.advance(10)
	o.stop()
	c.same()

	o.ledger.forget(o.ledger.len() - 10)
	require.ErrorContains(t, o.tryOpen(), "the ones between are needed")
}

// A node sweeps what it finds at its start, and goes on from swept stores.
func TestSweepAtStart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.pace.interval = time.Microsecond
	o := c.ops[0]
	o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.KeepHeights = 20 }
	o.start()
	c.reach(retainEvery + 2)
	for range 2 {
		o.stop()
		o.start()
		c.wait("the sweep", func() bool {
			there, err := o.rotation.app.stores.Database("blockstore").Has(fmt.Appendf(nil, "EC:%d", retainEvery/2))
			return err == nil && !there
		})
		c.advance(3)
	}
	c.same()
}
