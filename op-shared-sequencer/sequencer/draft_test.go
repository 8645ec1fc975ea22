package sequencer

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/turn"
)

// A call ends the draft, whose engine takes its time. Meanwhile the operator hears again that it may lead, as the
// leader has gone. No other draft begins before the call: the call would wait for it until the cut.
func TestNoDraftBeforeACall(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		sub := s.propose(0)
		w := s.ops[1]
		h := hold(w.b(), "open")
		w.seq.Lead(nil)
		<-h.entered
		verified := make(chan error, 1)
		go func() { verified <- w.seq.Verify(bg, sub) }()
		synctest.Wait()
		w.seq.Lead(nil)
		phase := w.seq.view().Phase
		h.free()
		require.NoError(t, <-verified)
		require.Equal(t, turn.Checking, phase)
	})
}

// The leader goes while its subblock is verified, and the next operator hears that it may lead. The subblock is not
// agreed on: the operator proposes its own.
func TestProposeAfterLeaderIsGone(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		sub := s.propose(0)
		w := s.ops[1]
		h := hold(w.b(), "open")
		verified := make(chan error, 1)
		go func() { verified <- w.seq.Verify(bg, sub) }()
		<-h.entered
		w.seq.Lead(nil)
		h.free()
		require.NoError(t, <-verified)
		own, err := w.seq.Propose(bg, nil)
		require.NoError(t, err)
		require.Equal(t, sub.Parent, own.Parent)
	})
}
