package cometbft

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// fakeForecasts takes sealTime to seal whatever the expected leader has streamed to its end.
type fakeForecasts struct {
	sealTime time.Duration
	inbox    forecast.Inbox
	send     func(forecast.Fragment)

	mu     sync.Mutex
	leader common.Address
	told   *forecast.Forecast
	sealed time.Time
}

// Driven implements rotation.Drivable.
func (m *fakeMachine) Driven(outer rotation.Machine) rotation.Driven {
	if m.forecasts == nil {
		return nil
	}
	type witness struct {
		rotation.Machine
		witnessing
	}
	return struct {
		rotation.Driven
		forecast.Machine
	}{rotation.Adapt(witness{outer, m}), m.forecasts}
}

type witnessing interface{ rotation.Witness }

func (f *fakeForecasts) StreamTo(send func(forecast.Fragment)) { f.send = send }

func (*fakeForecasts) Slack() time.Duration { return 0 }

func (f *fakeForecasts) tell(sub *sequence.Subblock) {
	forecast.NewTeller(sub, time.Now, f.send).End(sub.Steps, forecast.End{Seals: sub.Last()})
}

func (f *fakeForecasts) Foresee(from common.Address, fragment forecast.Fragment) {
	f.inbox.Take(from, fragment)
	f.mu.Lock()
	defer f.mu.Unlock()
	if s := f.inbox.Stream(f.leader, fragment.Parent); s != nil && f.told == nil {
		if told := s.Forecast(); told != nil && told.End != nil {
			f.told, f.sealed = told, time.Now().Add(f.sealTime)
		}
	}
}

func (f *fakeForecasts) Expect(leader common.Address) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if leader != f.leader {
		f.leader, f.told = leader, nil
	}
}

func (f *fakeForecasts) Overtime(leader common.Address) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.told == nil || leader != f.leader {
		return 0
	}
	return min(time.Until(f.sealed), 20*time.Millisecond)
}

func (f *fakeForecasts) Foretold(sub *sequence.Subblock) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.told != nil && f.told.LeadsTo(sub)
}

// falseForecast has the liar's keys, and transactions that it will not propose.
func (t *tap) falseForecast(parts int, ends bool) (out []message) {
	sub, now := t.liar.machine.make(1), time.Now()
	app := t.liar.rotation.app
	unlimited := app.presence.Forecasts(app.self(), nil) // a new allowance each time
	teller := forecast.NewTeller(sub, func() time.Time { return now }, func(f forecast.Fragment) {
		out = append(out, gossipMessage(gossip.Forecast, unlimited.Sign(f)))
	})
	for range parts {
		teller.Add(sub.Steps...)
		teller.Send()
		now = now.Add(time.Second)
	}
	if ends {
		teller.End(sub.Steps, forecast.End{Seals: true})
	}
	return out
}

// All three operators must vote. One leader takes three times the timeout for its seal. In its next turn it does so
// again, with a true forecast.
func TestOvertime(t *testing.T) {
	t.Parallel()
	const slowHeight, timeout = 4, time.Second
	for name, tc := range map[string]struct {
		tell                  func(m *fakeMachine)
		keepsRound, keepsNext bool
	}{
		"its forecast is true": {func(m *fakeMachine) { m.forecasts.tell(m.make(0)) }, true, true},
		"it proposes another":  {func(m *fakeMachine) { m.forecasts.tell(m.make(1)) }, false, false},
		"it has none":          {func(*fakeMachine) {}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, 3, atNewest, func(c *cluster) { c.timeouts.Propose = timeout })
			var slow atomic.Pointer[operator]
			var again atomic.Bool
			for _, o := range c.ops {
				o.prepare = func(m *fakeMachine, _ *Config) {
					m.forecasts = &fakeForecasts{sealTime: time.Minute}
					m.onPropose = func(ctx context.Context, height int) error {
						first := height == slowHeight && slow.CompareAndSwap(nil, o)
						if first || height == slowHeight+3 && slow.Load() == o && again.CompareAndSwap(false, true) {
							if first {
								tc.tell(m)
							} else {
								m.forecasts.tell(m.make(0))
							}
							deadline, _ := ctx.Deadline()
							time.Sleep(3 * time.Until(deadline))
						}
						return nil
					}
				}
			}
			c.start()
			c.reach(slowHeight + 4)
			c.same()
			order, _ := c.ops[0].machine.history()
			require.Equal(t, tc.keepsRound, leaderOf(order[slowHeight-1]) == slow.Load().address())
			require.Equal(t, tc.keepsNext, leaderOf(order[slowHeight+2]) == slow.Load().address(), "its next turn")
		})
	}
}
