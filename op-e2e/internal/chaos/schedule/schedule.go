// Package schedule draws the settings and faults of a chaos run from a seed. It does no I/O.
package schedule

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Chains are the rollups of every run.
var Chains = []uint64{901, 902}

// Bystander is a third rollup without users. With DeadClients all of its clients live, and faults of an owner are its own.
const Bystander = 903

// AltDA is a further rollup without users, which has Keccak commitments. It is there for the faults that are OfChallenge.
const AltDA = 904

// AllChains are those of the run.
func (s *Schedule) AllChains() []uint64 { return slices.Sorted(maps.Keys(s.BlockTimes)) }

// Options limit what a seed draws. The same seed and options give the same schedule.
type Options struct {
	Operators int
	Length    time.Duration // in which all faults begin and end
	Kinds     []Kind        // empty: all
}

// MinLength leaves room for the shortest fault of each kind.
const MinLength = 45 * time.Second

// Schedule is all that is decided before a run.
type Schedule struct {
	Seed uint64
	// Nodes are numbered from 0: first the operators, then the followers.
	Operators, Followers int
	BlockTimes           map[uint64]uint64 // seconds, by chain
	Subblocks            int
	Length               time.Duration
	Faults               []Fault // by their start
	Pace                 uint64  `json:",omitempty"` // see Slowed; 0: 1
}

// Slowed is the same schedule for a slower machine: blocks and faults take some times as long.
func (s *Schedule) Slowed(factor uint64) Schedule {
	out := *s
	out.Pace, out.BlockTimes, out.Faults = max(s.Pace, 1)*factor, map[uint64]uint64{}, slices.Clone(s.Faults)
	out.Length *= time.Duration(factor)
	for chain, seconds := range s.BlockTimes {
		out.BlockTimes[chain] = seconds * factor
	}
	for i := range out.Faults {
		f := &out.Faults[i]
		f.At, f.For = f.At*time.Duration(factor), f.For*time.Duration(factor)
		if f.Kind == SlowChain { // a share of the block time
			f.Amount *= int(factor)
		}
	}
	return out
}

// Paced scales a limit as Slowed has scaled the schedule.
func (s *Schedule) Paced(d time.Duration) time.Duration { return d * time.Duration(max(s.Pace, 1)) }

// L1BlockTime is in seconds.
func (s *Schedule) L1BlockTime() uint64 { return 4 * max(s.Pace, 1) }

// Check says what is wrong with the options.
func (o Options) Check() error {
	if o.Operators != 1 && o.Operators != 4 {
		return fmt.Errorf("%d operators: expected 1 or 4", o.Operators)
	}
	if o.Length < MinLength {
		return fmt.Errorf("a schedule of %v: expected at least %v", o.Length, MinLength)
	}
	for _, k := range o.Kinds {
		if !slices.Contains(Kinds(), k) {
			return fmt.Errorf("fault %q: expected one of %v", k, Kinds())
		}
		if k.needsSet() && o.Operators == 1 {
			return fmt.Errorf("fault %q: expected 4 operators", k)
		}
	}
	return nil
}

// secondsPerFault gives the density of faults. Most last longer, so they overlap.
const secondsPerFault = 24

// Draw makes a schedule from options that pass Check.
func Draw(seed uint64, o Options) Schedule {
	d := dice{rand.New(rand.NewPCG(seed, uint64(o.Operators)))}
	s := Schedule{Seed: seed, Operators: o.Operators, Length: o.Length}
	times := pick(d, [2]uint64{1, 1}, [2]uint64{2, 2}, [2]uint64{2, 2}, [2]uint64{2, 1})
	s.Subblocks = pick(d, 1, 5, 5)
	if o.Operators > 1 { // some twenty processes have to keep time on two cores
		s.Followers = 2
		s.Subblocks = min(s.Subblocks, 2)
		times = [2]uint64{2, 2}
	}
	s.BlockTimes = map[uint64]uint64{Chains[0]: times[0], Chains[1]: times[1]}
	kinds := o.Kinds
	if len(kinds) == 0 {
		kinds = slices.DeleteFunc(Kinds(), func(k Kind) bool { return k.needsSet() && o.Operators == 1 })
		kinds = append(kinds, Stop, Kill, Kill, Pause, Reorg) // they have more targets and cases than the others
	}
	want := max(3, int(o.Length.Seconds())/secondsPerFault)
	for try := 0; len(s.Faults) < want && try < 20*want; try++ {
		f := s.draw(d, pick(d, kinds...))
		if !slices.ContainsFunc(s.Faults, f.conflicts) {
			s.Faults = append(s.Faults, f)
		}
	}
	if s.Has(DeadClients) {
		s.BlockTimes[Bystander] = times[0]
	}
	if s.Has(PostAhead, PostOthers) {
		s.BlockTimes[Bystander] = 1 // so that PostOthers replaces more blocks than op-geth has states
	}
	if s.HasChallenge() {
		s.BlockTimes[AltDA] = times[0]
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return s
}

func (s *Schedule) draw(d dice, kind Kind) Fault {
	f := Fault{Kind: kind}
	all := make([]int, s.Operators+s.Followers)
	for i := range all {
		all[i] = i
	}
	operators := all[:s.Operators]
	one := []int{pick(d, all...)}
	switch kind {
	case Stop, Kill, Pause, Slow:
		f.Program = pick(d, Node, Node, Engine, Engine, Batcher)
		if f.Program != Node {
			f.Chain = pick(d, Chains...)
		}
		if f.Program != Batcher {
			f.Nodes = pick(d, one, one, one, operators)
		}
	case KillConfirmed:
		f.Program = Node
		f.Nodes = operators
	case Vanish, Flood, Drain:
		f.Program = Node
		f.Nodes = []int{pick(d, operators...)}
	case DeadClients:
		f.Program = Engine
		f.Nodes = d.Perm(s.Operators)[:len(Chains)]
	case SlowChain:
		f.Chain = pick(d, Chains...)
		f.Nodes = operators
		f.Amount = int(s.BlockTimes[f.Chain]) * pick(d, 600, 600, 900)
	case CutEngine:
		f.Chain = pick(d, Chains...)
		f.Nodes = one
	case Partition:
		f.Nodes = d.Perm(len(all))[:1+d.IntN(2)]
		slices.Sort(f.Nodes)
	case Overload, Throttle:
		f.Chain = pick(d, Chains...)
	case RareBatches:
		f.Program = Batcher
		f.Chain = pick(d, Chains...)
		f.Amount = pick(d, 8, 20, 60)
	case Reorg:
		f.Amount = 1 + d.IntN(6)
	case Clock:
		f.Nodes = pick(d, one, operators)
		f.Amount = pick(d, 3600, 3600, 90, -90, -3600)
	case PostAhead, PostOthers:
		f.Chain = Bystander
	case Challenge, ChallengeLate:
		f.Chain = AltDA
	case LeaderStores, LeaderRuns, LeaderOvertime:
		f.Chain = Chains[0]
		f.Nodes = []int{pick(d, operators...)}
	case DiskFull, HangUp:
		f.Nodes = []int{pick(d, operators...)}
	default: // of L1 and its beacon node: one node's own, or the provider of all
		f.Nodes = pick(d, one, all)
		f.Amount = map[Kind]int{L1Slow: 1000 + 500*d.IntN(5), L1Lag: 3 + d.IntN(8)}[kind]
	}
	s.place(d, &f)
	return f
}

// place gives a fault its time. Every other one begins during an earlier one, if it fits there.
func (s *Schedule) place(d dice, f *Fault) {
	lasts := durations[f.Kind]
	length := int(s.Length.Seconds())
	seconds := min(lasts[0]+d.IntN(lasts[1]-lasts[0]+1), length)
	at := d.IntN(length - seconds + 1)
	if len(s.Faults) > 0 && d.IntN(2) == 0 {
		other := pick(d, s.Faults...)
		at = min(int(other.At.Seconds())+d.IntN(int(other.For.Seconds())/2+1), length-seconds)
	}
	f.At = time.Duration(at) * time.Second
	f.For = time.Duration(seconds) * time.Second
}

// Overruled says whether a chain's owner or a challenge replaces its blocks, so that nothing is promised of them.
func (s *Schedule) Overruled(chain uint64) bool {
	return chain == Bystander && s.Has(PostAhead, PostOthers) || s.OutOfWindow(chain)
}

// OutOfWindow says whether a chain's sequencing window passes. Derivation may then go on replacing its unsafe blocks by empty ones.
func (s *Schedule) OutOfWindow(chain uint64) bool { return chain == AltDA && s.Has(ChallengeLate) }

// WatchedChains are those of the run that are not OutOfWindow.
func (s *Schedule) WatchedChains() []uint64 { return slices.DeleteFunc(s.AllChains(), s.OutOfWindow) }

// PromisedChains are those of the run that are not Overruled.
func (s *Schedule) PromisedChains() []uint64 { return slices.DeleteFunc(s.AllChains(), s.Overruled) }

// Has says whether a fault is of one of the kinds.
func (s *Schedule) Has(kinds ...Kind) bool {
	return slices.ContainsFunc(s.Faults, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// HasChallenge says whether a fault is OfChallenge.
func (s *Schedule) HasChallenge() bool { return s.Has(Challenge, ChallengeLate) }

// HasFaultyLeader says whether a fault is OfLeader.
func (s *Schedule) HasFaultyLeader() bool {
	return slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind.OfLeader() })
}

func (s *Schedule) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: operators %d, followers %d, block times %d s and %d s, subblocks a slot %d, %v of faults\n",
		s.Seed, s.Operators, s.Followers, s.BlockTimes[Chains[0]], s.BlockTimes[Chains[1]], s.Subblocks, s.Length)
	for _, f := range s.Faults {
		fmt.Fprintf(&b, "  %3.0f s to %3.0f s  %v\n", f.At.Seconds(), (f.At + f.For).Seconds(), f)
	}
	return b.String()
}

type dice struct{ *rand.Rand }

func pick[T any](d dice, of ...T) T { return of[d.IntN(len(of))] }
