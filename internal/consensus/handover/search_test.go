package handover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var allMends = mends{abandonVoids: true, startNeedsPermit: true}

// searchedPowers begin with the first operator's.
var searchedPowers = [][]uint64{
	{1, 3},                // a peer is a quorum
	{1, 1, 1, 1},          // the others are one together
	{1, 1, 1},             // a quorum takes all
	{1, 2, 2, 2, 2},       // two thirds are met exactly
	{1, 1, 1, 1, 1, 1, 1}, // two voids by over a third can miss each other
	{7, 1, 1},             // the others have no third
	{1, 4, 5},
}

// event is something that can happen at any time.
type event struct {
	weight int
	happen func(w *world)
}

// some applies a step to one node, or to most of them.
func some(step func(*world, *machine)) func(*world) {
	return func(w *world) {
		one, most := pick(w, w.machines), w.oneIn(2)
		for _, m := range w.machines {
			if m == one || most && !w.oneIn(8) {
				step(w, m)
			}
		}
	}
}

// steps are in every seed.
var steps = []event{
	{8, func(w *world) { w.sequence(w.first) }},
	{8, func(w *world) { w.agree() }},
	{12, some((*world).join)},
	{4, func(w *world) { _ = w.handOver() }},
	{6, func(w *world) {
		if len(w.files) > 0 {
			file := w.draw.IntN(len(w.files))
			some(func(w *world, m *machine) { _ = w.takeOver(m, file) })(w)
		}
	}},
	{3, some(func(w *world, m *machine) {
		if m.process == nil {
			w.start(m)
		}
	})},
}

// options are each in half of the seeds, because one often undoes what another needs. Without the first two, nodes lag.
var options = []event{
	{6, some((*world).receive)},
	{4, some((*world).derive)},
	{2, func(w *world) { w.post(pick(w, w.machines).chain) }},
	{2, (*world).reorg},
	{5, func(w *world) { _ = w.abandon() }},
	{2, func(w *world) { w.fetchSnapshot(pick(w, w.machines)) }},
	{3, func(w *world) { w.crash(pick(w, w.machines)) }},
	{2, func(w *world) { w.start(pick(w, w.machines)) }},
	{3, (*world).backUp},
	{3, func(w *world) {
		if m := w.first; !m.voted && !m.commanding {
			n := w.draw.IntN(len(w.backups))
			w.note(m, "is restored")
			w.tell("from copy %d", n)
			w.restore(m, w.backups[n])
		}
	}},
	{2, func(w *world) {
		if m := pick(w, w.machines[1:]); w.past(m) != Joined && !m.commanding {
			w.note(m, "loses its data while it stands by")
			w.restore(m, w.backups[0])
		}
	}},
}

// wander draws events, also in the middle of each other, until it has drawn a seed's number of them or the chain has forked.
func wander(t *testing.T, seed int64, m mends) *world {
	w := newWorld(t, seed, m, searchedPowers[int(seed)%len(searchedPowers)])
	for _, m := range w.machines {
		w.start(m)
	}
	if w.oneIn(2) { // as in the guide, it has not restarted with the set's settings
		w.first.process.gate.Permit = nil
	}
	var urn []event
	for _, e := range append(slices.DeleteFunc(slices.Clone(options), func(event) bool { return w.oneIn(2) }), steps...) {
		urn = append(urn, slices.Repeat([]event{e}, e.weight/2+w.draw.IntN(e.weight+1))...)
	}
	depth := 0
	w.lossy = true
	w.meanwhile = func() {
		if depth < 2 && w.oneIn(6) {
			depth++
			pick(w, urn).happen(w)
			depth--
		}
	}
	for left := 10 + w.draw.IntN(110); left > 0 && w.fork == nil; left-- {
		pick(w, urn).happen(w)
	}
	w.lossy = false
	w.meanwhile = func() {}
	return w
}

// settle starts all nodes, and lets them run. A batcher posts the longest chain that L1 takes.
func (w *world) settle() {
	for _, m := range w.machines {
		if m.process == nil {
			w.start(m)
		}
	}
	longestFirst := slices.Clone(w.machines)
	slices.SortStableFunc(longestFirst, func(a, b *machine) int { return len(b.chain.alive()) - len(a.chain.alive()) })
	for _, m := range longestFirst {
		w.post(m.chain)
	}
	for _, m := range w.machines {
		for range w.l1 {
			w.derive(m)
		}
	}
	for range 3 { // an operator decides and joins, and then a follower does
		for _, m := range w.machines {
			w.join(m)
		}
	}
}

func (w *world) standingBy() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), (*machine).member)
}

// goBack follows the manual to a first operator that sequences alone. That is open until an operator has joined.
func (w *world) goBack() {
	require.NoError(w.t, w.abandon())
	before := len(w.first.chain)
	w.sequence(w.first)
	require.Len(w.t, w.first.chain, before+1, "the first operator sequences")
	w.settle()
}

// goOn follows the manual to a set that has all nodes: hand-over, and take-over everywhere.
func (w *world) goOn() {
	w.sequence(w.first) // op-node restates its last blocks every few milliseconds
	if err := w.handOver(); err != nil {
		require.ErrorContains(w.t, err, "snapshot fetch")
		for _, m := range w.standingBy() {
			w.fetchSnapshot(m)
		}
	}
	for _, m := range w.standingBy() {
		require.NoError(w.t, w.takeOver(m, len(w.files)-1))
	}
	w.settle()
	for left := len(w.blocks); left > 0 && len(w.standingBy()) > 0 && w.agree(); left-- { // after a reorg, the set has to pass the file's block
		w.settle()
	}
	for _, m := range w.machines {
		require.True(w.t, m.member(), "%s has joined", m.name)
	}
	require.True(w.t, w.agree(), "the set makes a block")
}

// TestSearch draws the commands of a hand-over in any order, among faults. No two nodes make different blocks at one height, and
// from wherever it ends, the manual's commands lead on.
func TestSearch(t *testing.T) {
	seen := map[string]int{}
	for _, seed := range testflags.Seeds(searchSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := wander(t, seed, allMends)
			defer func() {
				if t.Failed() {
					t.Logf("repeat this with -args -seed %d:\n%s", seed, strings.Join(w.story, "\n"))
				}
			}()
			require.NoError(t, w.fork)
			w.tell("the faults end")
			w.settle()
			if nobodyHasJoined := len(w.standingBy()) == len(w.machines); nobodyHasJoined && w.oneIn(2) {
				w.goBack()
			}
			w.goOn()
			require.NoError(t, w.fork)
			for event, times := range w.seen {
				seen[event] += times
			}
		})
	}
	if testflags.OneSeed() {
		return
	}
	for _, event := range []string{
		"voids", "waits for its peers", "is restored", "loses its data while it stands by", "sees a reorg", "crashes before a write", "fetches a snapshot",
		"has run --abandon", "has failed at --abandon", "has failed at hand-over", "has failed at take-over",
	} {
		require.Positive(t, seen[event], event)
	}
}

const searchSeeds = 5000

// The search is worth something only if it finds the forks that the mends prevent.
func TestSearchFindsForks(t *testing.T) {
	for name, left := range map[string]mends{
		"an abandoned hand-over starts the set":              {startNeedsPermit: true},
		"a restored first operator sequences beside the set": {abandonVoids: true},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range int64(searchSeeds) {
				if w := wander(t, seed, left); w.fork != nil {
					t.Logf("seed %d: %v:\n%s", seed, w.fork, strings.Join(w.story, "\n"))
					return
				}
			}
			t.Fatal("no seed forks the chain")
		})
	}
}
