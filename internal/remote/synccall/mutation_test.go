package synccall_test

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// mutated returns a plan with another tape, or by chance the same.
func (y way) mutated(r *rand.Rand, honest *synccall.Plan) *synccall.Plan {
	p := must(synccall.DecodePlan(honest.Encode()))
	p.Router = honest.Router
	flip := func(data []byte, within int) []byte {
		if data = slices.Clone(data); len(data) > 0 {
			data[r.Intn(min(within, len(data)))] ^= 1 << r.Intn(8)
		}
		return data
	}
	for n := 1 + r.Intn(2); n > 0 && len(p.Tape) > 0; n-- {
		i, j := r.Intn(len(p.Tape)), r.Intn(len(p.Tape))
		h, span := &p.Tape[i], min(i+1+r.Intn(3), len(p.Tape))
		switch r.Intn(11) {
		case 0:
			p.Tape = slices.Delete(p.Tape, i, span)
		case 1:
			p.Tape = slices.Insert(p.Tape, []int{i, j}[r.Intn(2)], slices.Clone(p.Tape[i:span])...)
		case 2:
			p.Tape[i], p.Tape[j] = p.Tape[j], p.Tape[i]
		case 3:
			h.Kind = synccall.Kind(r.Intn(7))
		case 4:
			h.To, h.Depth = uint8(r.Intn(len(p.Places))), uint8(r.Intn(2))
		case 5:
			h.Request = flip(h.Request, 125) // the sender, the target, the parcel
		case 6:
			h.Request = flip(h.Request, len(h.Request))
		case 7:
			h.Result = flip(h.Result, len(h.Result))
		case 8:
			h.Result = p.Tape[j].Result
		case 9:
			h.LogIndex += uint32(r.Intn(3)) - 1
		default:
			p.Tape = slices.Insert(p.Tape, i, y.invented(r, p)...)
		}
	}
	return p
}

// invented are hops that their destination finds true.
func (y way) invented(r *rand.Rand, p *synccall.Plan) []synccall.Hop {
	to := uint8(r.Intn(len(p.Places)))
	x := actorOf(p.Places[to].Chain, 0)
	return [][]synccall.Hop{
		{{Kind: synccall.Read, To: to, Request: y.request(a.Address, call(x)), Result: nothing()}},
		{{Kind: synccall.Fail, To: to, Request: y.request(a.Address, call(x, write, revert)), Result: make([]byte, 32)}},
		{{Kind: synccall.Fail, To: to, Request: y.request(a.Address, pay(x, y.payable()[0], 7, revert)), Result: make([]byte, 32)}},
		{{To: to, Request: y.request(a.Address, call(x, write))}, {Kind: synccall.Return, To: uint8(r.Intn(2)), Result: nothing()}},
	}[r.Intn(4)]
}

// Whatever a leader makes of an intent, followers refuse it or it has the honest result. If a quorum forces it, the blocks are
// invalid, or have the honest result, or nothing of the intent.
func TestMutatedCarriers(t *testing.T) {
	for _, y := range allWays {
		t.Run(y.String(), y.testMutations)
	}
}

// careful returns the steps of a chain without the catches that a leader can force in a bracket: bare ones at home.
func careful(chain uint64, steps []step) []step {
	steps = slices.Clone(steps)
	for i, s := range steps {
		steps[i].inner = careful(s.to.chain, s.inner)
		if chain == chainA && s.to.chain == chainA {
			steps[i].catches = uncaught
		} else if chain == chainA && s.catches == bare {
			steps[i].catches = proved
		}
	}
	return steps
}

func (y way) testMutations(t *testing.T) {
	draw := func(seed int64) []step {
		if y == bracketed {
			return careful(chainA, y.possible(randomSteps(seed)))
		}
		return y.possible(randomSteps(seed))
	}
	var refused, accepted int
	usable := slices.DeleteFunc(testflags.Seeds(*trees/6), func(seed int64) bool {
		steps := draw(seed)
		return predict(steps) != executed || len(unsigned(steps...).Chains) == 1
	})
	require.NotEmpty(t, usable, "no seed draws an intent that executes on several chains: raise -seeds, or take another -seed")
	for _, seed := range usable {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w, r := y.world(t), rand.New(rand.NewSource(seed))
			in := w.roomy(draw(seed))
			before, honest, undo := w.everything(), w.honestPlan(in), w.mark()
			whole := w.steps(in, honest)
			require.NoError(t, w.follow(whole))
			want := w.everything()
			undo()
			try := func(steps []sequence.Step) (valid bool) {
				defer undo()
				if w.follow(w.renumbered(steps...)) == nil {
					accepted++
					require.Equal(t, want, w.everything())
					w.requireAllRelayed()
					return true
				}
				refused++
				undo()
				reverts, invalid := w.force(steps)
				if invalid == nil {
					require.Contains(t, [][]string{before, want}, w.everything(), reverts)
					w.requireAllRelayed()
				}
				return false
			}
			for subset := 1; subset < 1<<len(whole)-1; subset++ {
				var some []sequence.Step
				for i, st := range whole {
					if subset>>i&1 == 1 {
						some = append(some, st)
					}
				}
				require.False(t, try(some), "subset %b", subset)
			}
			place := r.Intn(len(whole))
			if whole[place].Sync {
				place++
			}
			require.False(t, try(append(slices.Clone(whole), whole[place])), "a carrier twice")
			for range 15 {
				p := w.fitted(in, y.mutated(r, honest))
				changed := w.steps(in, p)
				if try(changed) && !slices.Equal(p.Encode(), honest.Encode()) {
					changed[place] = whole[place]
					require.False(t, try(changed), "two plans, each of which would do")
				}
				if _, err := p.Sources(); err != nil {
					reverts, _ := w.force(changed[:1])
					require.NotEmpty(t, reverts, "the router loads no tape that Sources refuses")
					undo()
				}
			}
		})
	}
	t.Logf("%d refused, %d had the honest result", refused, accepted)
}
