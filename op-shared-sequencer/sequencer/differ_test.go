package sequencer

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// The clients of some operators differ from op-node about a transaction. Whoever leads, both chains get their blocks, and
// all other transactions are in them soon.
func TestDiffers(t *testing.T) {
	clients := map[string]func(operator int) bool{
		"all":        func(int) bool { return true },
		"only one":   func(operator int) bool { return operator == 1 },
		"all but it": func(operator int) bool { return operator != 1 },
	}
	for _, name := range testflags.Cases([]string{"all but it", "only one", "all"}) {
		t.Run(name, func(t *testing.T) {
			inSet(t, 3, 1, func(t *testing.T, s *set) {
				var txs [][]byte
				for i := range 30 {
					txs = append(txs, enginefake.Tx(accounts[20+i], chainB, 0, enginefake.Log("plain")))
				}
				bad := enginefake.Hash(txs[17])
				for i, w := range s.ops {
					for _, tx := range txs {
						w.b().engine.AddToPool(tx)
					}
					if clients[name](i) {
						w.b().engine.SetDiffers(bad)
					}
				}
				first, start := s.ops[0].b().head().Number, time.Now()
				refused, leader := 0, 0
				for time.Since(start) < 3*time.Minute {
					leader = (leader + 1) % len(s.ops)
					w := s.ops[leader]
					w.seq.Lead(nil)
					w.run(time.Until(w.seq.Due(nil)))
					sub, err := w.seq.Propose(bg, nil)
					if err != nil {
						require.ErrorIs(t, err, engine.ErrDiffers)
						refused++
						continue
					}
					for _, w := range s.ops { // one that differs is too many here
						if err = w.seq.Verify(bg, sub); err != nil {
							require.ErrorIs(t, err, engine.ErrDiffers)
							break
						}
					}
					if err != nil {
						refused++
						continue
					}
					s.commit(sub)
				}
				s.same()
				require.Less(t, refused, 40)
				require.GreaterOrEqual(t, s.ops[0].b().head().Number, first+175)
				for i, tx := range txs {
					in := s.ops[0].b().includes(tx) != 0
					require.Equal(t, enginefake.Hash(tx) != bad, in, "transaction %d", i)
				}
			})
		})
	}
}

// A chain's client that differs about one block is not in trouble: it is there for the next one.
func TestDiffersWorksOn(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		tx := enginefake.Tx(accounts[8], chainA, 0, enginefake.Log("plain"))
		w.a().engine.AddToPool(tx)
		s.ops[1].a().engine.SetDiffers(enginefake.Hash(tx))
		sub := s.propose(0)
		require.ErrorIs(t, s.ops[1].seq.Verify(bg, sub), engine.ErrDiffers)
		require.Equal(t, []chainID{chainA, chainB}, s.ops[1].seq.Ready())
		s.ops[1].a().engine.SetDiffers(common.Hash{})
		s.agree(sub)
		s.same()
	})
}

// A client that differs about every block, for example because its genesis is another one, costs its own chain alone.
func TestDiffersAlways(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(5 * time.Second)
		w.b().engine.SetDiffersAlways(true)
		w.run(w.cfg.Grace + 3*time.Second)
		a, b := w.a().head().Number, w.b().head().Number
		w.run(2 * time.Minute)
		require.GreaterOrEqual(t, w.a().head().Number, a+115)
		require.Equal(t, b, w.b().head().Number)
		require.Contains(t, w.seq.Status()[1].Reason.String(), engine.ErrDiffers.Error())

		w.b().engine.SetDiffersAlways(false)
		w.run(5 * time.Minute)
		w.lockstep()
	})
}

// The clients differ about a transaction that is agreed on already, as its slot has several subblocks. Its chain stands until
// somebody mends the clients, and the other one goes on.
func TestDiffersAboutWhatIsAgreed(t *testing.T) {
	for _, subblocks := range testflags.Cases([]int{2, 5}) {
		t.Run(fmt.Sprint(subblocks), func(t *testing.T) {
			inSet(t, 3, subblocks, func(t *testing.T, s *set) {
				s.slot(0)
				tx := enginefake.Tx(accounts[20], chainB, 0, enginefake.Log("plain"))
				for _, w := range s.ops {
					w.b().engine.AddToPool(tx)
					w.b().engine.SetDiffers(enginefake.Hash(tx))
				}
				first := s.propose(1)
				require.False(t, first.Last())
				s.agree(first)
				a, leader := s.ops[0].a().head().Number, 0
				run := func(d time.Duration) {
					for start := time.Now(); time.Since(start) < d; leader++ {
						w := s.ops[leader%3]
						w.seq.Lead(nil)
						w.run(max(time.Until(w.seq.Due(nil)), 10*time.Millisecond))
						if sub, err := w.seq.Propose(bg, nil); err == nil {
							s.agree(sub)
						}
					}
				}
				var attempts atomic.Int64
				s.ops[0].b().engine.SetHook(func(_ context.Context, call string) error {
					if call == "open" {
						attempts.Add(1)
					}
					return nil
				})
				run(time.Minute)
				require.Less(t, attempts.Load(), int64(4*60), "the block is not executed without a pause")
				require.GreaterOrEqual(t, s.ops[0].a().head().Number, a+45)
				require.Zero(t, s.ops[0].b().includes(tx))
				require.Contains(t, s.ops[0].seq.Status()[1].Reason.String(), engine.ErrDiffers.Error())

				for _, w := range s.ops {
					w.b().engine.SetDiffers()
				}
				run(2 * time.Minute)
				require.NotZero(t, s.ops[0].b().includes(tx))
				s.same()
			})
		})
	}
}
