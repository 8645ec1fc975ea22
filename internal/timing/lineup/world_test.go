package lineup

import (
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// world plays rounds without blocks, so it affords larger sets and longer runs than package sim. Its liars list all chains,
// never propose, and vote by a tactic whenever their votes decide.
type world struct {
	now    time.Time
	chains []Chain
	ops    []*player
	tactic func(leader int, chains group) bool
}

type player struct {
	*Table
	lies          bool
	dead, differs sequence.ChainID // from faultsAt on
}

var faultsAt = timeOf(start + 10)

func drawWorld(rng *rand.Rand) *world {
	w := &world{now: timeOf(start)}
	n, m := []int{4, 4, 5, 7, 10}[rng.Intn(5)], []int{2, 3, 4, 8}[rng.Intn(4)]
	for id := range sequence.ChainID(m) {
		w.chains = append(w.chains, Chain{ID: id + 1, Head: start, BlockTime: 1 << rng.Intn(2)})
	}
	for range n {
		w.ops = append(w.ops, &player{Table: New(w.now, grace, fill)})
	}
	liars := rng.Intn((n-1)/3 + 1)
	for i, o := range rng.Perm(n)[:(n-1)/3+rng.Intn(2)+rng.Intn(2)] {
		switch id := sequence.ChainID(1 + rng.Intn(m)); {
		case i < liars:
			w.ops[o].lies = true
		case rng.Intn(3) == 0:
			w.ops[o].differs = id
		default:
			w.ops[o].dead = id
		}
	}
	w.tactic = []func(int, group) bool{
		func(int, group) bool { return false },
		func(_ int, chains group) bool { return len(chains) == 1 },
		func(leader int, _ group) bool { return leader%3 == 0 },
		func(int, group) bool { return rng.Intn(2) == 0 },
	}[rng.Intn(4)]
	return w
}

func (w *world) wait(d time.Duration) {
	w.now = w.now.Add(max(d, 0))
	for _, o := range w.ops {
		for i := range w.chains {
			w.chains[i].Ready = w.chains[i].ID != o.dead || w.now.Before(faultsAt)
		}
		o.Observe(w.now, w.chains)
	}
}

func (o *player) builds(chains group) bool {
	return !o.lies && !slices.Contains(chains, o.dead) && !slices.Contains(chains, o.differs)
}

func (w *world) promised(chains ...sequence.ChainID) bool {
	return 3*len(filter(w.ops, func(o *player) bool { return o.builds(chains) })) > 2*len(w.ops)
}

func (w *world) hear() {
	for self, o := range w.ops {
		var reports []Report
		for i, from := range w.ops {
			list := ids(from.where(func(c *chain) bool { return c.Ready }))
			reports = append(reports, Report{Voter: Voter{byte(i)}, Power: 1, Self: i == self, Chains: list, Known: true, Fresh: true})
		}
		o.Hear(reports)
	}
}

// play returns the chains that a round has agreed on.
func (w *world) play(height, round int) group {
	at := (height + round) % len(w.ops)
	leader := w.ops[at]
	next := leader.Choose(true)
	if next.Slot > 0 {
		w.wait(timeOf(uint64(next.Slot)).Sub(w.now) - 100*time.Millisecond)
	}
	ended, yes := Round{Leader: Voter{byte(at)}, Prevotes: map[Voter]bool{}}, 0
	if len(next.Chains) > 0 && !leader.lies {
		ended.Lost = subblock(uint64(next.Slot), 0, true, next.Chains)
		for i, o := range w.ops {
			_, omits := o.Omitted(next.Slot, next.Chains)
			alike := w.now.Before(faultsAt) || !slices.ContainsFunc(next.Chains, func(id sequence.ChainID) bool {
				return o.dead == id || (o.differs == id) != (leader.differs == id)
			})
			vote := o == leader || alike && !omits
			if o.lies {
				vote = w.promised(next.Chains...) || w.tactic(at, next.Chains)
			}
			ended.Prevotes[Voter{byte(i)}] = vote
			if vote {
				yes++
			}
		}
	}
	ended.Agreed = 3*yes > 2*len(w.ops)
	w.wait(90*time.Millisecond + time.Duration(min(round, 40))*10*time.Millisecond)
	for _, o := range w.ops {
		ended.Own = o == leader
		if o.Ended(ended); !ended.Agreed {
			continue
		}
		if o.Agreed(ended.Lost); w.now.After(faultsAt) && o.differs != leader.differs && slices.Contains(next.Chains, o.differs) {
			o.Outvoted(o.differs)
		}
	}
	if !ended.Agreed {
		return nil
	}
	for _, id := range next.Chains {
		w.chains[id-1].Head = uint64(next.Slot)
	}
	w.hear()
	return next.Chains
}

// A chain that an honest quorum builds keeps time, and chains that one builds together are never split.
func TestDrawnSets(t *testing.T) {
	for _, seed := range testflags.Seeds(200) {
		w := drawWorld(rand.New(rand.NewSource(seed)))
		w.wait(0)
		w.hear()
		whole := w.promised(ids(w.ops[0].chains)...)
		for height, round := 0, 0; w.now.Before(timeOf(start + 150)); round++ {
			agreed := w.play(height, round)
			if agreed != nil {
				height, round = height+1, -1
			}
			for _, c := range w.chains {
				if lag := w.now.Sub(timeOf(c.Head + c.BlockTime)); lag > 2*grace && w.promised(c.ID) {
					t.Errorf("seed %d: chain %s is %v behind after %v", seed, c.ID, lag, w.now.Sub(timeOf(start)))
					w.now = timeOf(start + 150)
					break
				}
				if whole && agreed != nil {
					require.Greater(t, c.Head+c.BlockTime, w.chains[agreed[0]-1].Head, "seed %d: chain %s is omitted", seed, c.ID)
				}
			}
		}
	}
}
