package cometbft

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// watched is an operator with what its guard has reported since its last start.
type watched struct {
	*operator
	reason atomic.Pointer[string]
	turns  atomic.Int64
}

func watch(o *operator) *watched {
	w := &watched{operator: o}
	o.prepare = func(m *fakeMachine, cfg *Config) {
		w.reason.Store(nil)
		w.turns.Store(0)
		cfg.OnHeld = func(reason string) { w.reason.Store(&reason) }
		m.onPropose = func(context.Context, int) error { w.turns.Add(1); return nil }
	}
	return w
}

// holds waits until the operator refuses to sign, and returns why.
func (w *watched) holds() string {
	w.t.Helper()
	w.wait("it notices", func() bool { return w.reason.Load() != nil })
	require.Contains(w.t, *w.reason.Load(), trouble.SigningAdvice)
	return *w.reason.Load()
}

func (w *watched) signed() bool {
	_, key, err := signing.LoadKeys(w.dir, signing.Protection{})
	require.NoError(w.t, err)
	return key.LastSignState.Signature != nil || w.turns.Load() > 0 // the guard erases that of an old copy
}

// leads waits until the operator, which does not refuse, has led an agreed subblock.
func (w *watched) leads() {
	w.t.Helper()
	w.awaitTurns(w.operator)
	require.Nil(w.t, w.reason.Load())
}

func (c *cluster) noEvidence() {
	for _, o := range c.running() {
		require.Empty(c.t, o.rotation.Evidence().Subblocks)
		require.Empty(c.t, o.rotation.Evidence().Votes)
	}
}

// An operator on an old copy signs nothing, and takes part again after a restart. In protocol version 1 only agreed blocks tell it.
func TestOldCopy(t *testing.T) {
	t.Parallel()
	for _, name := range testflags.Cases([]string{"version 1", "version 2"}) {
		options := map[string][]func(*cluster){"version 2": {atVersion2}}[name]
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 4, 4, append(options, leisurely)...)
			o := watch(c.ops[3])
			c.start()
			o.leads()
			o.stop()
			dir, ledger := t.TempDir(), o.ledger.copy()
			require.NoError(t, os.CopyFS(dir, os.DirFS(o.dir)))
			o.start()
			o.leads()
			o.stop()
			c.advance(4)

			o.dir, o.ledger = dir, ledger
			o.start()
			require.Contains(t, o.holds(), "old copy")
			c.wait("it has caught up", func() bool { return !o.rotation.Status().Syncing })
			c.advance(4)
			require.False(t, o.signed())
			o.stop()
			o.start()
			o.leads()
			c.noEvidence()
			c.same()
		})
	}
}

// In a halted set, a copy has all blocks. It lacks only a vote of the present height, which a peer tells it.
func TestOldCopyInHaltedSet(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2, leisurely)
	o, peer := watch(c.ops[0]), c.ops[1]
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(o.dir)))
	o.start()
	peer.start()
	c.wait("the peer has its vote", func() bool {
		read := peer.rotation.app.rounds.newest.Load()
		return read != nil && read.voted[agreed.VoterOf(o.keys.ConsensusKey)]
	})
	o.stop()

	o.dir = dir
	o.start()
	require.Contains(t, o.holds(), "signed at height 1")
	o.stop()
	o.start()
	c.ops[2].start()
	c.ops[3].start()
	o.leads()
}

// The second process with an operator's keys signs nothing, and the first goes on.
func TestStartedTwice(t *testing.T) {
	t.Parallel()
	for _, name := range testflags.Cases([]string{"they are not", "they are peers"}) {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 5, 4, atVersion2, leisurely)
			one, two := watch(c.ops[3]), watch(c.ops[4])
			two.key = one.key
			key, err := os.ReadFile(filepath.Join(one.dir, signing.VoteKeyFile))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(two.dir, signing.VoteKeyFile), key, 0o600))
			if name == "they are not" {
				one.peers, two.peers = one.peers[:3], two.peers[:3]
			}
			for _, o := range c.ops[:4] {
				o.start()
			}
			one.leads()
			c.advance(4)
			two.start()
			two.holds()
			c.wait("it has caught up", func() bool { return !two.rotation.Status().Syncing })
			one.leads()
			require.False(t, two.signed())
			c.noEvidence()
		})
	}
}
