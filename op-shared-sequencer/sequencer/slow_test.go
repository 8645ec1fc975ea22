package sequencer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// ailment is how long a client takes for a call that it gets now.
type ailment func() time.Duration

func answersAfter(d time.Duration) ailment { return func() time.Duration { return d } }

// stalls is a client that stands still for three seconds of four.
func stalls() time.Duration {
	return max(0, 3*time.Second-time.Duration(time.Now().UnixNano())%(4*time.Second))
}

var ailments = map[string]ailment{"600 ms": answersAfter(600 * time.Millisecond), "250 ms": answersAfter(250 * time.Millisecond), "stalls": stalls}

// suffer makes the chain's client slow; nil cures it. The driver's calls take their time before it takes its lock: time stands
// still while a goroutine waits for one.
func (c *testChain) suffer(delay ailment) {
	c.hung = true
	c.node.ailment.Store(delay)
	if delay == nil {
		c.engine.SetHook(nil)
		return
	}
	c.engine.SetHook(func(ctx context.Context, call string) error {
		if call == "setHead" || call == "import" {
			return nil
		}
		select {
		case <-time.After(delay()):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// worstDelay runs f, and returns by how much the chain's next block was overdue at most.
func (c *testChain) worstDelay(f func()) (worst time.Duration) {
	done := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			worst = max(worst, time.Since(time.Unix(int64(c.head().Time+c.rollup.BlockTime), 0)))
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	})
	f()
	close(done)
	watcher.Wait()
	return worst
}

func (w *world) aside(c *testChain) bool { return w.seq.attendance.Chain(c.id).Aside() }

func (w *world) slowChains() (out []string) {
	for _, t := range w.troubles.Now() {
		if t.Kind == trouble.SlowChain {
			out = append(out, t.What)
		}
	}
	return out
}

func plainTx(c *testChain, account int) []byte {
	return enginefake.Tx(accounts[account], c.id, 0, enginefake.Log("plain"))
}

// With one operator, no block of the healthy chain is late. The slow chain goes on with its users' transactions, a bundle that
// needs it says why it waits, and status names that chain alone. All is as before once the client is cured.
func TestSlowChainSlowsNoOther(t *testing.T) {
	for _, name := range testflags.Cases([]string{"600 ms", "250 ms", "stalls"}) {
		delay := ailments[name]
		for _, c := range testflags.Cases([]struct {
			subblocks        int
			slowTime, others uint64
		}{{1, 1, 1}, {5, 1, 1}, {1, 1, 2}, {3, 2, 1}}) {
			t.Run(fmt.Sprintf("%s %+v", name, c), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					a, b := w.a(), w.b()
					w.cfg.Subblocks = c.subblocks
					a.rollup.BlockTime = c.slowTime
					b.rollup.BlockTime = c.others
					w.start()
					w.run(6 * time.Second)
					a.suffer(delay)
					require.Less(t, b.worstDelay(func() { w.run(14 * time.Second) }), 3*time.Second, "until it is noticed")

					tx := plainTx(a, 1)
					a.engine.AddToPool(tx)
					both := w.bundle(w.now()+200, item(a, plainTx(a, 2)), item(b, plainTx(b, 2)))
					own := w.bundle(w.now()+200, item(b, plainTx(b, 3)))
					before := a.head().Number
					late := b.worstDelay(func() { w.run(30 * time.Second) })
					require.NotZero(t, a.includes(tx))
					require.Equal(t, bundlepool.Executed, w.status(own).State)
					require.GreaterOrEqual(t, a.head().Number-before, uint64(7))
					if name == "250 ms" && c.slowTime+c.others > 2 { // there may be time enough for it
						require.Less(t, late, 2*time.Second)
						return
					}
					require.Zero(t, late)
					require.Equal(t, bundlepool.Pending, w.status(both).State)
					require.Contains(t, w.status(both).Failure.Reason, "waits for chain 901")
					require.Equal(t, chains.Slow, w.seq.Status()[0].Reason.Cause)
					require.True(t, w.seq.Status()[1].Reason.Ready())
					require.Equal(t, []string{"901"}, w.slowChains())

					a.suffer(nil)
					require.Zero(t, b.worstDelay(func() { w.run(40 * time.Second) }))
					require.Empty(t, w.slowChains())
					require.Equal(t, bundlepool.Executed, w.status(both).State)
					require.GreaterOrEqual(t, a.head().Time+c.slowTime, uint64(w.now()))
				})
			})
		}
	}
}

// Upstream's sequencer makes five calls for a block, one after the other: for the parent, to begin the block, to get it, to
// store it, and to make it the head. A chain that is set aside needs no more, and does not wait for the others' cuts.
func TestSlowChainIsAsFastAsItsClient(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const call = 600 * time.Millisecond
		w.b().rollup.BlockTime = 2
		w.start()
		w.run(6 * time.Second)
		w.a().suffer(answersAfter(call))
		w.run(20 * time.Second)
		before := w.a().head().Number
		w.run(40 * 5 * call)
		require.GreaterOrEqual(t, w.a().head().Number-before, uint64(39))
	})
}

// A client turns slow while its block has agreed bundles, so that block is made again. That must not take a call for each.
func TestSlowChainFinishesItsBlockInFewCalls(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const call = 1200 * time.Millisecond
		a := w.a()
		w.cfg.Subblocks = 5
		a.rollup.BlockTime = 2
		w.b().rollup.BlockTime = 2
		w.start()
		w.run(6200 * time.Millisecond)
		var last []byte
		for nonce := range uint64(20) {
			last = enginefake.Tx(accounts[1], a.id, nonce, enginefake.Log("bundled"))
			w.bundle(w.now()+200, item(a, last))
		}
		w.run(700 * time.Millisecond)
		require.Zero(t, a.includes(last))
		a.suffer(answersAfter(call))
		w.run(14 * call)
		require.True(t, w.aside(a))
		require.NotZero(t, a.includes(last))
	})
}

// A client fails, and is slow when it is back. The tries of its chain end before they make the other chain late.
func TestFailedChainWithSlowClientGoesOn(t *testing.T) {
	for _, seed := range testflags.Seeds(12) {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		call := time.Duration(600+rng.IntN(1900)) * time.Millisecond
		t.Run(fmt.Sprintf("seed %d, calls of %v", seed, call), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a, b := w.a(), w.b()
				w.cfg.Subblocks = 1 + rng.IntN(5)
				a.rollup.BlockTime = 1 + rng.Uint64N(2)
				b.rollup.BlockTime = 1 + rng.Uint64N(2)
				w.start()
				w.run(6 * time.Second)
				a.engine.SetDown(true)
				w.run(w.cfg.Grace + time.Duration(2000+rng.IntN(8000))*time.Millisecond)
				a.suffer(answersAfter(call))
				a.engine.SetDown(false)
				w.run(10*time.Second + 15*call)

				const blocks, callsForABlock = 10, 5
				before := a.head().Number
				require.Zero(t, b.worstDelay(func() { w.run(blocks * callsForABlock * call) }))
				require.GreaterOrEqual(t, a.head().Number-before, uint64(blocks-1))
				require.Equal(t, []string{"901"}, w.slowChains())
			})
		})
	}
}

func TestSlowChainReturnsLaterAfterRelapse(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		for _, hold := range []time.Duration{limits.FirstHold, 2 * limits.FirstHold, 4 * limits.FirstHold} {
			w.a().suffer(stalls)
			w.run(20 * time.Second)
			w.a().suffer(nil)
			w.run(hold - time.Second)
			require.True(t, w.aside(w.a()))
			w.run(12 * time.Second)
			require.False(t, w.aside(w.a()))
			w.lockstep()
		}
	})
}

// If all chains are slow the operator is, and the chains stay together.
func TestAllChainsSlow(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.a().suffer(answersAfter(600 * time.Millisecond))
		w.b().suffer(answersAfter(300 * time.Millisecond))
		from := w.now() + 2
		for range 300 {
			w.run(100 * time.Millisecond)
			require.Empty(t, w.slowChains())
		}
		require.NotEmpty(t, w.sealed(from))
		for _, r := range w.sealed(from) {
			require.Len(t, r.Blocks, 2)
		}
	})
}

// paced is rounds with the timing of the real rotation: the next leader drafts and decides when its height begins, and turns
// grow with the rounds.
type paced struct{ rounds }

func (r *paced) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		leader := r.ops[r.next%len(r.ops)].seq
		leader.Lead(r.ready)
		for _, w := range r.ops {
			w.seq.Due(r.ready)
		}
		time.Sleep(time.Until(leader.Due(r.ready)) - 20*time.Millisecond)
		first := r.next
		for led := r.led; led == r.led && time.Now().Before(end.Add(time.Minute)); {
			r.turn = 190*time.Millisecond + time.Duration(r.next-first)*62*time.Millisecond
			r.round()
			time.Sleep(20 * time.Millisecond) // votes take time
		}
		r.next = first + 1
	}
}

// Whether the clients of a chain are slow at all four operators, at two or at one, the other chain keeps time.
func TestSlowChainInSet(t *testing.T) {
	for _, name := range testflags.Cases([]string{"stalls", "600 ms"}) {
		for _, c := range testflags.Cases([]struct{ subblocks, slow int }{{1, 2}, {1, 4}, {3, 4}, {1, 1}}) {
			t.Run(fmt.Sprintf("%s %+v", name, c), func(t *testing.T) {
				inSet(t, 4, c.subblocks, func(t *testing.T, s *set) {
					r := &paced{rounds{set: s}}
					r.run(4 * time.Second)
					for _, w := range s.ops[:c.slow] {
						w.a().suffer(ailments[name])
					}
					r.run(20 * time.Second)
					last := s.ops[3]
					tx := plainTx(last.a(), 1)
					for _, w := range s.ops {
						w.a().engine.AddToPool(tx)
					}
					before := last.a().head().Number
					require.Less(t, last.b().worstDelay(func() { r.run(40 * time.Second) }), 200*time.Millisecond)
					t.Log("blocks of the slow chain:", last.a().head().Number-before)
					require.GreaterOrEqual(t, last.a().head().Number-before, uint64(4))
					require.NotZero(t, last.a().includes(tx))
					for i, w := range s.ops {
						require.Equal(t, i < c.slow, w.aside(w.a()), "operator %d", i)
						require.False(t, w.aside(w.b()))
						w.a().suffer(nil)
					}
					r.run(40 * time.Second)
					s.same()
					require.Equal(t, last.a().head().Time, last.b().head().Time)
					require.Equal(t, []sequence.ChainID{chainA, chainB}, r.ready)
				})
			})
		}
	}
}

// The clients of a chain fail at all four operators or at two, and are slow when they are back.
func TestFailedChainWithSlowClientsGoesOnInSet(t *testing.T) {
	for _, failing := range testflags.Cases([]int{4, 2}) {
		t.Run(fmt.Sprint(failing), func(t *testing.T) {
			inSet(t, 4, 1, func(t *testing.T, s *set) {
				r := &paced{rounds{set: s}}
				r.run(4 * time.Second)
				for _, w := range s.ops[:failing] {
					w.a().engine.SetDown(true)
				}
				r.run(12 * time.Second)
				for _, w := range s.ops[:failing] {
					w.a().suffer(answersAfter(600 * time.Millisecond))
					w.a().engine.SetDown(false)
				}
				r.run(20 * time.Second)
				last := s.ops[3]
				before := last.a().head().Number
				require.Less(t, last.b().worstDelay(func() { r.run(40 * time.Second) }), 200*time.Millisecond)
				require.GreaterOrEqual(t, last.a().head().Number-before, uint64(4))
			})
		})
	}
}

// An operator that has set a chain aside cannot leave it out while the others find it healthy.
func TestLeaderAloneSetsNoChainAside(t *testing.T) {
	inSet(t, 4, 1, func(t *testing.T, s *set) {
		r := &paced{rounds{set: s}}
		r.run(3 * time.Second)
		liar := s.ops[0].seq
		liar.attendance.Chain(chainA).Member.Store(false)
		time.Sleep(time.Until(liar.Due(r.ready)))
		sub, err := liar.Propose(bg, r.ready)
		require.NoError(t, err)
		require.Len(t, sub.Openings, 1)
		for _, w := range s.ops[1:] {
			require.ErrorIs(t, w.seq.Verify(bg, sub), slots.ErrOmission)
			require.Empty(t, w.slowChains())
		}
	})
}

// Bundles that run for long and fail cost their senders nothing, and make every block late. The client is not to blame.
func TestJunkSetsNoChainAside(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.a()
		w.start()
		w.run(6 * time.Second)
		a.hung = true
		a.engine.SetHook(func(_ context.Context, call string) error {
			if call == "execute" {
				time.Sleep(1500 * time.Millisecond)
			}
			return nil
		})
		aside := false
		late := w.b().worstDelay(func() {
			for i := range 40 {
				w.bundle(w.now()+5, item(a, enginefake.Tx(accounts[1], a.id, 0, enginefake.Revert(fmt.Sprint(i)))))
				w.run(500 * time.Millisecond)
				aside = aside || w.aside(a)
			}
		})
		require.False(t, aside)
		require.Greater(t, late, limits.OverdueAfter)
		a.suffer(nil)
		w.run(10 * time.Second)
	})
}

// The others' slot is overdue while the set waits for them, but they have no use for the time.
func TestAllTimeIsSpareWhileNoChainIsReady(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const call = 150 * time.Millisecond
		w.start()
		w.run(5 * time.Second)
		w.b().suffer(answersAfter(600 * time.Millisecond))
		w.run(30 * time.Second)
		require.True(t, w.aside(w.b()))

		w.b().suffer(answersAfter(call))
		w.a().engine.SetDown(true)
		w.run(3 * time.Second)
		require.False(t, w.seq.Status()[0].Reason.Ready())
		before := w.b().head().Number
		w.run(12 * 5 * call)
		require.GreaterOrEqual(t, w.b().head().Number-before, uint64(11))

		w.b().suffer(nil)
		w.a().engine.SetDown(false)
		w.run(time.Minute)
		w.lockstep()
	})
}
