package sequencer

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// silence makes L1 take every call and answer none, from now on or once it has named a block.
func (v *l1View) silence(last uint64) (speak func()) {
	on := make(chan struct{})
	v.set(func() {
		v.last, v.then = last, on
		if last == 0 {
			v.silent = on
		}
	})
	return func() {
		v.set(func() { v.last, v.silent = 0, nil })
		close(on)
	}
}

// silenceL1 does the same to the L1 of several chains.
func silenceL1(last uint64, chains ...*testChain) (speak func()) {
	var all []func()
	for _, c := range chains {
		all = append(all, c.view.silence(last))
	}
	return func() {
		for _, f := range all {
			f()
		}
	}
}

// While L1 does not answer, slots go on with what is known of it, and status names it.
func TestL1IsSilent(t *testing.T) {
	t.Run("at once", func(t *testing.T) {
		inWorld(t, func(_ *testing.T, w *world) { silent(w, false) })
	})
	t.Run("with an L1 origin to be taken", func(t *testing.T) {
		inWorld(t, func(_ *testing.T, w *world) { silent(w, true) })
	})
}

func silent(w *world, next bool) {
	t := w.t
	w.start()
	w.run(10 * time.Second)
	last := uint64(0)
	if next {
		last = w.a().head().L1Origin.Number + 1
	}
	speak := silenceL1(last, w.chains...)
	before := w.a().head()
	for range 20 {
		w.run(time.Second)
		require.LessOrEqual(t, uint64(w.now())-2, w.a().head().Time, "no slot waits for L1")
	}
	w.lockstep()
	require.GreaterOrEqual(t, w.a().head().Number, before.Number+19)
	now := w.troubles.Now()
	require.Len(t, now, 1)
	require.Equal(t, trouble.L1, now[0].Kind)
	require.Equal(t, "l1.example:8545", now[0].What)
	for _, st := range w.seq.Status() {
		require.Empty(t, st.Reason.String(), "slots go on")
	}
	speak()
	w.run(10 * time.Second)
	require.Empty(t, w.troubles.Now())
	require.GreaterOrEqual(t, w.a().head().L1Origin.Number, w.a().view.head()-1, "the chains follow L1 again")
	w.lockstep()
}

// While L1 does not answer, an operator votes for blocks on L1 origins that it knows.
func TestVotesWhileL1IsSilent(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		s.slot(0)
		voter := s.ops[1]
		origin := voter.a().head().L1Origin
		defer silenceL1(0, voter.chains...)()
		for range 3 {
			sub := s.propose(0)
			require.Equal(t, origin.Hash, sub.Openings[0].L1Origin.Hash, "a new one would not be known")
			start := time.Now()
			s.verify(sub)
			require.Less(t, time.Since(start), time.Second)
			s.commit(sub)
		}
		s.same()
	})
}

// While L1 does not answer for an agreed block, it is neither delivered nor given up.
func TestL1Outage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(12 * time.Second)
		w.runTo(500 * time.Millisecond)
		head := w.b().head()
		w.b().resetTo(head.Number - 3)
		w.b().view.set(func() { w.b().view.err = errors.New("L1 is away") })
		w.run(3 * time.Second)
		require.Equal(t, head.Number-3, w.b().head().Number)
		logged, _, _ := w.ledger.Head(chainB)
		require.Equal(t, head.ID(), logged)
		w.b().view.set(func() { w.b().view.err = nil })
		w.run(4 * time.Second)
		w.lockstep()
		require.Equal(t, head, w.b().ref(head.Number))
	})
}

// Derivation reports the errors of L1 and of the beacon API as the engine's. They cost no block.
func TestDerivationFails(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(10 * time.Second)
		for range 40 {
			n := w.a().node
			n.do(func() {
				n.emitter.Emit(n.ctx, rollup.EngineTemporaryErrorEvent{Err: errors.New("failed to fetch blobs")})
			})
			w.run(500 * time.Millisecond)
			require.LessOrEqual(t, uint64(w.now())-1, w.a().head().Time)
		}
		w.lockstep()
	})
}

// A chain that waits for L1 says so.
func TestReasonNamesL1(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(10 * time.Second)
		for _, c := range w.chains {
			c.view.set(func() { c.view.err = errors.New("L1 at https://l1.example/secret is away") })
		}
		w.a().resetTo(w.a().head().Number) // it forgets its origin
		w.run(10 * time.Second)
		require.Eventually(t, func() bool {
			return w.seq.Status()[0].Reason.String() == "it is backing off: cannot fetch the next L1 origin"
		}, 5*time.Second, 50*time.Millisecond)
	})
}
