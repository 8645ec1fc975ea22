package overload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

type unobserved struct{}

func (unobserved) Refused(string, Class)  {}
func (unobserved) Budget(string, float64) {}

func TestOneChainsTroubleRefusesNoOthersUsers(t *testing.T) {
	for name, c := range map[string]struct {
		delay   time.Duration
		failure error
		apart   bool
		late    bool
		refuses bool
	}{
		"its client is slow":        {delay: 300 * ms, refuses: true},
		"it makes all blocks late":  {delay: 300 * ms, late: true, refuses: true},
		"it is set aside":           {delay: 300 * ms, apart: true, refuses: true},
		"its client hangs":          {delay: time.Hour, apart: true},
		"its client is gone":        {failure: errors.New("refused"), apart: true},
		"its client is far away":    {delay: 8 * ms},
		"no quorum makes its block": {late: true},
	} {
		bubble.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			var all sync.WaitGroup
			g := New(clock.SystemClock, 2, []string{"1", "2"}, unobserved{})
			all.Go(func() {
				g.Run(ctx, Sequencer{
					Chains: func() []Chain {
						return []Chain{{Name: "1", Late: c.apart || c.late, Working: c.delay > farthest, Apart: c.apart}, {Name: "2", Late: c.late}}
					},
					Probe: func(ctx context.Context, chain string) error {
						if chain == "2" {
							return nil
						}
						return errors.Join(clock.SystemClock.SleepCtx(ctx, c.delay), c.failure)
					},
				})
			})
			type users struct {
				lane    string
				of      Class
				reach   []string
				refused atomic.Int64
			}
			troubled := []*users{{lane: "1", of: Read}, {lane: Common, of: Simulation, reach: []string{"2", "1"}}}
			others := []*users{
				{lane: "2", of: Read}, {lane: Common, of: Read},
				{lane: Common, of: Send, reach: []string{"2"}}, {lane: Common, of: Simulation, reach: []string{"2", "3"}},
			}
			for range 1000 { // each kind of user needs five seats
				for _, u := range append(troubled, others...) {
					all.Go(func() {
						v := g.Visit(u.lane, fmt.Sprint(u.reach))
						defer v.Leave()
						if v.Enter(t.Context(), u.of, 0) != nil || Reach(With(t.Context(), v), u.reach...) != nil {
							u.refused.Add(1)
						}
						time.Sleep(100 * ms)
					})
				}
				time.Sleep(20 * ms)
			}
			time.Sleep(5 * time.Second)
			stop()
			all.Wait()
			for _, u := range others {
				require.Zero(t, u.refused.Load(), "%s: %v", name, u)
			}
			for _, u := range troubled {
				if c.delay != time.Hour { // that depends on when its probe gives up
					require.Equal(t, c.refuses, u.refused.Load() > 0, "%s: %v", name, u)
				}
			}
		})
	}
}

// full returns a gate whose three seats are taken by these visits.
func full(t *testing.T, of Class) (g *Gate, seated []*Visit) {
	g = New(clock.SystemClock, 1, nil, unobserved{})
	for range 3 {
		v := g.Visit("", "first")
		require.NoError(t, v.Enter(t.Context(), of, 0))
		seated = append(seated, v)
	}
	return g, seated
}

func TestDelayOfTheCommonLane(t *testing.T) {
	delays := map[string]time.Duration{"1": ms, "2": 50 * ms, "3": time.Second}
	onTime, late := []Chain{{Name: "1"}, {Name: "2"}, {Name: "3", Apart: true, Late: true}}, []Chain{{Name: "1", Late: true}, {Name: "2"}}
	require.Equal(t, signals{delay: ms}, signalsOf(Common, onTime, delays))
	require.Equal(t, signals{delay: ms, late: true}, signalsOf(Common, late, delays))
	require.Equal(t, signals{delay: time.Second, late: true}, signalsOf("3", onTime, delays))
}

func TestWhoIsRefusedLast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g, seated := full(t, Check)
		var refused []Class
		var mu sync.Mutex
		for _, of := range []Class{Check, Paid, Send, Read} {
			go func() {
				if g.Visit("", "user").Enter(t.Context(), of, 0) != nil {
					mu.Lock()
					defer mu.Unlock()
					refused = append(refused, of)
				}
			}()
		}
		time.Sleep(time.Hour)
		seated[0].Leave()
		synctest.Wait()
		require.Equal(t, []Class{Read, Send, Paid}, refused)
	})
}

type refusals struct {
	unobserved
	count atomic.Int64
}

func (r *refusals) Refused(string, Class) { r.count.Add(1) }

func TestCallerWhoLeavesIsNotRefused(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g, _ := full(t, Check)
		seen := new(refusals)
		g.observer = seen
		ctx, hangUp := context.WithCancel(t.Context())
		time.AfterFunc(ms, hangUp)
		require.Error(t, g.Visit("", "leaves").Enter(ctx, Read, 0))
		require.Zero(t, seen.count.Load())
		require.Zero(t, g.lanes[Common].waiting)
		require.Error(t, g.Visit("", "stays").Enter(t.Context(), Read, 0))
		require.EqualValues(t, 1, seen.count.Load())
	})
}

func TestEachCallOfABatchBeginsInItsOwnLane(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := New(clock.SystemClock, 1, []string{"1"}, unobserved{})
		v := g.Visit("", "user")
		running := func(of Class) [2]int {
			return [2]int{g.lanes[Common].classes[of].running, g.lanes["1"].classes[of].running}
		}
		require.NoError(t, v.Enter(t.Context(), Paid, 0))
		require.NoError(t, Reach(With(t.Context(), v), "1"))
		v.Pause()()
		require.NoError(t, Requeue(With(t.Context(), v)))
		require.Equal(t, [2]int{0, 1}, running(Paid), "it keeps its class and its lane")
		require.NoError(t, v.Enter(t.Context(), Paid, 0))
		require.Equal(t, [2]int{1, 0}, running(Paid))
	})
}

func TestWaitingTakesNoSeat(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g, seated := full(t, Read)
		ctx := With(t.Context(), seated[0])
		first, second := Pause(ctx), Pause(ctx)
		other := g.Visit("", "other")
		require.NoError(t, other.Enter(t.Context(), Read, 0))
		first()
		second()
		require.Equal(t, 4, g.lanes[Common].running, "it goes on at once")
		require.ErrorIs(t, Requeue(ctx), ErrBusy, "but queues before further work")

		for _, v := range append(seated, other) {
			resume := v.Pause()
			v.Leave()
			resume()
		}
		require.NoError(t, Requeue(ctx), "after its visit")
		require.Zero(t, g.lanes[Common].running)
	})
}

func TestLongBatchQueuesAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g, seated := full(t, Read)
		batch, began := seated[0], time.Now()
		go g.Visit("", "other").Enter(t.Context(), Read, 0)
		synctest.Wait()
		require.NoError(t, batch.Enter(t.Context(), Read, 0), "it has hardly begun")
		time.Sleep(quantum)
		for range 1000 {
			require.ErrorIs(t, batch.Enter(t.Context(), Read, 0), ErrBusy)
		}
		require.Equal(t, quantum+terms[Read].patience, time.Since(began), "only its first call has waited")
	})
}

func BenchmarkVisit(b *testing.B) {
	g := New(clock.SystemClock, 2, nil, unobserved{})
	for b.Loop() {
		v := g.Visit("", "192.0.2.1/32")
		_ = v.Enter(b.Context(), Send, 300)
		v.Pause()()
		v.Leave()
	}
}

// On one core, requests that never block run one after the other, and each finds a free seat.
func TestRequestsThatNeverWaitAreRationedToo(t *testing.T) {
	for takes, rationed := range map[time.Duration]bool{ms: true, 20 * ms: false} {
		bubble.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			g := New(clock.SystemClock, 1, []string{"1"}, unobserved{})
			go g.Run(ctx, Sequencer{
				Chains: func() []Chain { return []Chain{{Name: "1"}} },
				Probe:  func(ctx context.Context, _ string) error { return clock.SystemClock.SleepCtx(ctx, 300*ms) },
			})
			const lasts = 20 * time.Second
			var worked time.Duration
			for began := time.Now(); time.Since(began) < lasts; {
				v := g.Visit(Common, "stranger")
				require.NoError(t, v.Enter(ctx, Send, 0))
				time.Sleep(takes)
				worked += takes
				v.Leave()
			}
			require.Equal(t, rationed, worked < lasts/3, "%v of work in requests of %v", worked, takes)
		})
	}
}
