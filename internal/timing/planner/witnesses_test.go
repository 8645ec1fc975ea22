package planner

import (
	"math/rand"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

func oneOf(operators, index int) Leader {
	return Leader{Address: common.Address{byte(1 + index)}, Power: 1 / float64(operators)}
}

type turn struct {
	fills, seal, finish time.Duration
	cutShort            bool
}

var idle, busy = turn{0, 5 * ms, 80 * ms, false}, turn{550 * ms, 180 * ms, 260 * ms, true}

func (u turn) show(p *Planner, by Leader) {
	p.Filled(by, Fill{Took: u.fills, CutShort: u.cutShort}, time.Second)
	p.Finished(by, Slot{Fills: u.fills, Seal: u.seal, Finish: u.finish, Chains: Works{1: {Gas: uint64(u.fills / 10), Took: u.fills}}})
}

func fillTime(p *Planner) time.Duration {
	plan := p.Plan(time.Second, 1, 0)
	return plan.Window - plan.Rest
}

// The first operators are faulty, and draw what their slots cost. The others' plans stay near what they were.
func TestFaultyLeadersDoNotSteerThePlan(t *testing.T) {
	for seed := range int64(200) {
		rng := rand.New(rand.NewSource(seed))
		operators, honest := 4+3*rng.Intn(3), []turn{idle, busy}[rng.Intn(2)]
		upTo := func(most time.Duration) time.Duration {
			return time.Duration(rng.Intn(2)) * time.Duration(rng.Int63n(int64(most)))
		}
		p := New(200 * ms)
		for i := range 8 {
			idle.show(p, oneOf(operators, i%operators))
		}
		for i := range 3 * operators {
			honest.show(p, oneOf(operators, i%operators))
		}
		usual := fillTime(p)
		for i := range 10 * operators {
			shown := honest
			if i%operators < operators/3 {
				shown = turn{upTo(time.Second), upTo(2 * time.Second), upTo(time.Second), rng.Intn(2) == 0}
			}
			shown.show(p, oneOf(operators, i%operators))
			require.InEpsilon(t, usual, fillTime(p), 0.25, "seed %d, turn %d", seed, i)
		}
	}
}

func TestBacklogNeedsAThirdOfThePower(t *testing.T) {
	for operators, witnesses := range map[int]int{1: 1, 3: 1, 4: 2, 6: 2, 7: 3} {
		p := New(200 * ms)
		for i := range witnesses {
			require.Empty(t, p.GasRates(), "after %d of %d", i, operators)
			busy.show(p, oneOf(operators, i))
		}
		require.NotEmpty(t, p.GasRates(), "of %d", operators)
	}
}

// Each slot has a subblock of every operator, so the same one always seals.
func TestSlotOfSeveralLeadersIsBelieved(t *testing.T) {
	alone, together := New(200*ms), New(200*ms)
	leaders := []Leader{oneOf(4, 0), oneOf(4, 1), oneOf(4, 2), oneOf(4, 3)}
	for range 8 {
		busy.show(alone, leaders[3])
		busy.show(together, Together(leaders))
	}
	_, seal := alone.Seal(busy.fills)
	require.Zero(t, seal)
	_, seal = together.Seal(busy.fills)
	require.InEpsilon(t, busy.seal, seal, 0.05)
}
