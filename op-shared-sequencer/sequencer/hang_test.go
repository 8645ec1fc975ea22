package sequencer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// clientTime is how long the engine's client waits for an answer of its own accord.
const clientTime = 20 * time.Second

// hang makes an engine take every call and answer none, as a process does that was stopped with SIGSTOP. When it
// goes on, it carries out the calls that were not given up.
func (c *testChain) hang() (goOn func()) {
	e := c.engine
	c.hung = true
	on := make(chan struct{})
	var once sync.Once
	e.SetHook(func(ctx context.Context, _ string) error {
		ctx, cancel := context.WithTimeout(ctx, clientTime)
		defer cancel()
		select {
		case <-on:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	goOn = func() {
		once.Do(func() { close(on) })
		e.SetHook(nil)
	}
	c.w.cleanup = append(c.w.cleanup, goOn)
	return goOn
}

// An engine that hangs counts as gone. Its chain is left out after the grace time, and status says why without
// waiting for it. When the engine goes on, the chain catches up without losing a block.
func TestEngineHangs(t *testing.T) {
	for _, k := range []int{1, 3} {
		for _, part := range []time.Duration{100, 650, 920, 990} { // of a slot: opened, filled, sealed, delivered
			t.Run(fmt.Sprintf("%d subblocks at %d", k, part), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					w.cfg.Subblocks = k
					w.start()
					w.run(5 * time.Second)
					w.runTo(part * time.Millisecond)
					derived := w.b().head()
					goOn := w.b().hang()
					w.b().promote(derived) // the driver holds its lock until the engine answers
					w.run(w.cfg.Grace + chains.AnswerTime(1) + 2*time.Second)
					before := w.a().head()
					w.run(10 * time.Second)
					require.GreaterOrEqual(t, w.a().head().Number, before.Number+9, "the other chain goes on")
					st := w.seq.Status()
					require.True(t, st[0].Reason.Ready())
					require.Contains(t, st[1].Reason.String(), "its engine failed: ")
					require.Equal(t, chains.EngineFault, st[1].Reason.Cause)
					require.True(t, w.seq.Status()[1].LeftOut)
					require.NotContains(t, w.seq.Ready(), chainB)

					goOn()
					w.run(30 * time.Second)
					w.lockstep()
					require.Equal(t, w.a().head().Number, w.b().head().Number, "no slot was skipped")
					require.Empty(t, w.seq.Status()[1].Reason.String())
				})
			})
		}
	}
}

// Two of four operators have an engine of one chain that hangs: too few can build on the chain, and all go on
// without it. When the engines go on, so does the chain.
func TestEnginesOfTwoOperatorsHang(t *testing.T) {
	inSet(t, 4, 1, func(t *testing.T, s *set) {
		r := &rounds{set: s}
		r.run(3 * time.Second)
		var goOn []func()
		for _, w := range s.ops[2:] {
			derived := w.b().head()
			goOn = append(goOn, w.b().hang())
			w.b().promote(derived)
		}
		r.run(s.ops[0].cfg.Grace + 2*chains.AnswerTime(1))
		before := s.ops[0].a().head()
		led := r.led
		r.run(20 * time.Second)
		require.GreaterOrEqual(t, s.ops[0].a().head().Number, before.Number+18, "the set goes on, a slot a second")
		for i := range s.ops {
			require.Greater(t, r.led[i], led[i]+2, "operator %d leads too", i)
		}
		for i, w := range s.ops {
			why := w.seq.Status()[1].Reason.String()
			if i < 2 {
				require.Equal(t, chains.Reason{Cause: chains.FewOperators}.String(), why)
			} else {
				require.Contains(t, why, "its engine failed")
			}
		}
		for _, f := range goOn {
			f()
		}
		r.run(40 * time.Second)
		s.same()
		a, b := s.ops[0].a().head(), s.ops[0].b().head()
		require.Equal(t, a.Time, b.Time)
		require.Equal(t, a.Number, b.Number, "no slot was skipped")
	})
}

// rounds makes operators agree as CometBFT does, without its network. They lead in turn, more than two thirds
// have to vote for a subblock, and votes say which chains their operator can build on.
type rounds struct {
	*set
	ready []sequence.ChainID
	next  int
	led   [4]int
	turn  time.Duration // how long a leader has; 0: as in a first round
}

func (r *rounds) run(d time.Duration) {
	end := time.Now().Add(d)
	for time.Now().Before(end) {
		due := r.ops[0].seq.Due(r.ready)
		for _, w := range r.ops[1:] {
			w.seq.Due(r.ready) // as after each commit
		}
		r.ops[0].run(max(0, min(time.Until(due), time.Second)))
		r.round()
	}
}

// round is one leader's turn.
func (r *rounds) round() {
	leader := r.next % len(r.ops)
	r.next++
	ctx, cancel := context.WithTimeout(bg, cmp.Or(r.turn, 190*time.Millisecond))
	defer cancel()
	sub, err := r.ops[leader].seq.Propose(ctx, r.ready)
	if err != nil {
		r.ops[0].run(10 * time.Millisecond)
		return
	}
	votes := make([]bool, len(r.ops))
	var all sync.WaitGroup
	for i, w := range r.ops {
		all.Go(func() { votes[i] = w.seq.Verify(bg, sub) == nil })
	}
	all.Wait()
	yes := 0
	for _, v := range votes {
		if v {
			yes++
		}
	}
	if 3*yes <= 2*len(r.ops) {
		r.ops[0].run(10 * time.Millisecond) // votes take time
		return
	}
	r.led[leader]++
	count := map[sequence.ChainID]int{}
	for i, w := range r.ops {
		if votes[i] {
			for _, c := range w.seq.Ready() {
				count[c]++
			}
		}
	}
	r.ready = []sequence.ChainID{}
	for c, n := range count {
		if 3*n > 2*len(r.ops) {
			r.ready = append(r.ready, c)
		}
	}
	slices.Sort(r.ready)
	for i, w := range r.ops {
		all.Go(func() { require.NoError(r.t, w.seq.Commit(bg, sub, []byte("agreement")), "operator %d", i) })
	}
	all.Wait()
}
