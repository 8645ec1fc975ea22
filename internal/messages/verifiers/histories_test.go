package verifiers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A proposer at its old URL would stake bonds on another set's roots.
func TestRootAfterItsSetHasLeft(t *testing.T) {
	main := crossed(903)
	main.Main = true
	for name, remaining := range map[string][]Set{"one set remains": {crossed(903)}, "two remain": {main, crossed(904)}} {
		t.Run(name, func(t *testing.T) {
			dir := ofRelease(t, crossed(901, 902))
			require.True(t, start(t, dir, crossed(901, 902), crossed(903), crossed(904)).Of(901).AtRoot)
			// "Once all chains of a set have left, take them out of --chains."
			require.False(t, start(t, dir, remaining...).Of(903).AtRoot, "the URL of {901, 902} now serves the super roots of {903}")
		})
	}
}

// A new chain is first given a set of its own by mistake. Its operator corrects that, and deletes the record as the error says.
func TestSetKeepsItsResultsAfterAMistake(t *testing.T) {
	dir := ofRelease(t, crossed(901, 902))
	db, err := interop.OpenVerifiedDB(dir)
	require.NoError(t, err)
	require.NoError(t, db.Commit(interop.VerifiedResult{Timestamp: 950}))
	require.NoError(t, db.Close())
	start(t, dir, crossed(901, 902), born(crossed(905)))

	grown := crossed(901, 902, 905)
	grown.BornWithLagoon = []uint64{905}
	_, err = Read(dir, []Set{grown}, now)
	require.ErrorContains(t, err, "delete")
	require.NoError(t, os.Remove(filepath.Join(dir, recordFile)))

	l := start(t, dir, grown)
	require.NoError(t, l.Mixed(l.Of(901)))
	require.Equal(t, dir, l.Of(901).Dir, "the set has left its own results, for those that cover only chain 905")
}

func TestRootAfterASplit(t *testing.T) {
	main := ahead(1, 2)
	main.Main = true
	for name, c := range map[string]struct {
		then   []Set
		atRoot bool
	}{
		"one part has left":        {[]Set{ahead(1, 2)}, false},
		"--dependency-set decides": {[]Set{main, ahead(3)}, true},
		"the parts join again":     {[]Set{ahead(1, 2, 3)}, true},
	} {
		dir := ofRelease(t, ahead(1, 2, 3))
		l := start(t, dir, ahead(1, 2), ahead(3))
		require.False(t, l.Of(1).AtRoot || l.Of(3).AtRoot)
		require.Equal(t, c.atRoot, start(t, dir, c.then...).Of(1).AtRoot, name)
	}
}

// v0.1.5 may have given the root, or another directory, to a set. Its proposer and its results are there now.
func TestPlacesOfAnEarlierRelease(t *testing.T) {
	dir := ofRelease(t, crossed(1, 2))
	start(t, dir, crossed(1, 2), born(crossed(3)), crossed(4))
	moved := Place{Dir: filepath.Join(dir, "sets", "3")}
	require.NoError(t, os.Mkdir(moved.Logs(1), 0o755))
	require.NoError(t, os.Mkdir(moved.Logs(2), 0o755))
	const written = `{"version":1,"atRoot":[4],"sets":[{"chains":[4],"lagoonTime":900}]}`
	require.NoError(t, os.WriteFile(filepath.Join(dir, recordFile), []byte(written), 0o600))
	for range 2 {
		l := start(t, dir, crossed(1, 2, 3), crossed(4))
		require.True(t, l.Of(4).AtRoot)
		require.Equal(t, moved.Dir, l.Of(1).Dir)
	}
}

// modelSet is a set as its other nodes have it.
type modelSet struct {
	Set
	hosted bool
	dir    string // of its results, once it has some
}

func (m *modelSet) gain(id, genesis uint64) {
	m.Members = slices.Sorted(slices.Values(append(m.Members, id)))
	m.Hosted = m.Members
	m.BornWithLagoon = slices.Sorted(slices.Values(append(m.BornWithLagoon, id)))
	m.Genesis[id] = genesis
}

// Sets join, leave and gain chains, which the operator may first give a set of their own. Chain IDs are in any order.
func TestHistoriesOfSets(t *testing.T) {
	for _, seed := range testflags.Seeds(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { playSets(t, rand.New(rand.NewPCG(uint64(seed), 0))) })
	}
}

func playSets(t *testing.T, rng *rand.Rand) {
	ids, genesis := rng.Perm(40), uint64(900)
	newID := func() uint64 {
		id := ids[0]
		ids = ids[1:]
		genesis++
		return uint64(id + 1)
	}
	var sets []*modelSet
	for range 3 {
		chains := []uint64{newID(), newID()}[:1+rng.IntN(2)]
		slices.Sort(chains)
		set := []Set{crossed(chains...), born(crossed(chains...)), never(chains...)}[rng.IntN(3)]
		set.Genesis = map[uint64]uint64{}
		sets = append(sets, &modelSet{Set: set})
	}
	sets[rng.IntN(len(sets))].Main = true
	first, dir := sets[0], t.TempDir()
	first.hosted = true
	restart := func(mistaken ...Set) {
		configured := mistaken
		for _, m := range sets {
			if m.hosted {
				configured = append(configured, m.Set)
			}
		}
		rng.Shuffle(len(configured), func(i, j int) { configured[i], configured[j] = configured[j], configured[i] })
		l := start(t, dir, configured...)
		var taken []string
		for _, p := range l.Places {
			require.Equal(t, p.Members.HasAny(first.Members), p.AtRoot, "the root, at %s", p.Members)
			require.NoError(t, l.Mixed(p))
			if p.Dir != "" {
				require.NotContains(t, taken, p.Dir)
				taken = append(taken, p.Dir)
			}
		}
		for _, m := range sets {
			now := l.Of(m.Members[0]).Dir
			switch {
			case m.dir == "":
				m.dir = now
			case m.hosted:
				require.Equal(t, m.dir, now, "the results of %s", m.Members)
			default:
				require.NotContains(t, taken, m.dir, "the results of %s, which has left", m.Members)
			}
		}
	}
	restart()
	// An earlier release has begun the directory.
	for _, file := range []string{rootFile, recordFile}[:rng.IntN(3)] {
		require.NoError(t, os.Remove(filepath.Join(dir, file)))
	}
	for range 10 {
		m := sets[rng.IntN(len(sets))]
		switch event := rng.IntN(4); {
		case event < 2 || !m.hosted || m.Lagoon == nil:
			m.hosted = !m.hosted
		case event == 2 && (len(m.Members) > 1 || len(m.BornWithLagoon) > 0):
			m.gain(newID(), genesis)
		default:
			wrong := &modelSet{Set: crossed()}
			wrong.Genesis = map[uint64]uint64{}
			for range 1 + rng.IntN(3) {
				wrong.gain(newID(), genesis)
			}
			restart(wrong.Set)
			for _, id := range wrong.Members {
				m.gain(id, wrong.Genesis[id])
			}
			require.NoError(t, os.Remove(filepath.Join(dir, recordFile)))
		}
		restart()
	}
}
