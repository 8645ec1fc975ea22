package verifiers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
)

// The logs of a verifier are replaced only while nothing relies on them.
func TestVerifierIsNew(t *testing.T) {
	dir := t.TempDir()
	isNew := func() bool {
		fresh, err := IsNew(dir)
		require.NoError(t, err)
		return fresh
	}
	require.True(t, isNew())
	db, err := interop.OpenVerifiedDB(dir)
	require.NoError(t, err)
	require.False(t, isNew(), "it runs")
	require.NoError(t, db.Close())
	require.True(t, isNew(), "it has verified nothing")

	db, err = interop.OpenVerifiedDB(dir)
	require.NoError(t, err)
	require.NoError(t, db.Commit(interop.VerifiedResult{Timestamp: 7}))
	require.NoError(t, db.Close())
	require.False(t, isNew())
}

var now = time.Unix(1000, 0)

func crossed(chains ...uint64) Set {
	return Set{Members: chains, Hosted: chains, Lagoon: new(uint64(900))}
}
func ahead(chains ...uint64) Set {
	return Set{Members: chains, Hosted: chains, Lagoon: new(uint64(1100))}
}
func never(chains ...uint64) Set { return Set{Members: chains, Hosted: chains} }

func born(s Set) Set {
	s.BornWithLagoon = s.Hosted
	return s
}

// start does to a directory what op-node and its verifiers do.
func start(t *testing.T, dir string, sets ...Set) *Layout {
	t.Helper()
	l, err := Read(dir, sets, now)
	require.NoError(t, err)
	require.NoError(t, l.Prepare())
	for _, p := range l.Places {
		for _, id := range p.Hosted {
			require.NoError(t, os.MkdirAll(filepath.Join(dir, fmt.Sprint(id), "safe_db"), 0o755))
			if p.Dir != "" {
				require.NoError(t, os.MkdirAll(p.Logs(id), 0o755))
			}
		}
	}
	return l
}

// ofRelease returns a directory without a record.
func ofRelease(t *testing.T, set Set) string {
	dir := t.TempDir()
	start(t, dir, set)
	require.NoError(t, os.Remove(filepath.Join(dir, recordFile)))
	require.NoError(t, os.Remove(filepath.Join(dir, rootFile)))
	return dir
}

// Whichever sets come and go, a verifier keeps a directory of its own, and the first set keeps the RPC's root.
func TestPlacesStay(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 0))
		all := []Set{crossed(1, 4), crossed(2), never(3), ahead(5, 6), never(7, 8)}
		first := all[rng.IntN(len(all))].Members[0]
		all[rng.IntN(len(all))].Main = true
		isFirst := func(s Set) bool { return s.Members.Has(first) }
		dir := ofRelease(t, all[slices.IndexFunc(all, isFirst)])
		owners := map[string]uint64{dir: first}
		for range 6 {
			l := start(t, dir, slices.DeleteFunc(slices.Clone(all), func(s Set) bool { return !isFirst(s) && rng.IntN(2) == 0 })...)
			for _, p := range l.Places {
				require.Equal(t, isFirst(p.Set), p.AtRoot, "seed %d: %s", seed, p.Members)
				require.NoError(t, l.Mixed(p))
				if p.Lagoon == nil {
					continue
				}
				for other, owner := range owners {
					require.Equal(t, other == p.Dir, owner == p.Members[0], "seed %d: %s is in %s", seed, p.Members, p.Dir)
				}
				owners[p.Dir] = p.Members[0]
			}
		}
	}
}

func TestRootOfANewDirectory(t *testing.T) {
	dir, main := t.TempDir(), crossed(3)
	for range 2 {
		l := start(t, dir, crossed(1, 2), main)
		require.False(t, l.Of(1).AtRoot || l.Of(3).AtRoot)
	}
	main.Main = true
	require.True(t, start(t, dir, crossed(1, 2), main).Of(3).AtRoot)
}

func TestChangesOfSets(t *testing.T) {
	for name, c := range map[string]struct {
		before, after []Set
		refused       bool
	}{
		"merge":                          {[]Set{crossed(1, 2), crossed(3)}, []Set{crossed(1, 2, 3)}, true},
		"merge of chains born with it":   {[]Set{born(crossed(1)), born(crossed(2))}, []Set{born(crossed(1, 2))}, true},
		"merge with a stranger":          {[]Set{crossed(1, 2)}, []Set{crossed(1, 2, 3)}, true},
		"split":                          {[]Set{crossed(1, 2)}, []Set{crossed(1), crossed(2)}, true},
		"a member is dropped":            {[]Set{crossed(1, 2, 3)}, []Set{crossed(1, 2)}, true},
		"a new chain":                    {[]Set{born(crossed(1))}, []Set{born(crossed(1, 2))}, false},
		"merge before Lagoon":            {[]Set{ahead(1), never(2)}, []Set{ahead(1, 2)}, false},
		"split, and Lagoon is postponed": {[]Set{crossed(1, 2)}, []Set{ahead(1), ahead(2)}, false},
	} {
		dir := t.TempDir()
		start(t, dir, c.before...)
		_, err := Read(dir, c.after, now)
		require.Equal(t, c.refused, err != nil, "%s: %v", name, err)
	}
}

func TestMixedOnlyWithResults(t *testing.T) {
	for _, verified := range []bool{false, true} {
		dir := ofRelease(t, crossed(1, 2, 3))
		db, err := interop.OpenVerifiedDB(dir)
		require.NoError(t, err)
		if verified {
			require.NoError(t, db.Commit(interop.VerifiedResult{Timestamp: 900}))
		}
		require.NoError(t, db.Close())
		for _, sets := range [][]Set{{crossed(1, 2), crossed(3)}, {crossed(1, 2), crossed(3)}, {crossed(1, 2)}} {
			l := start(t, dir, sets...)
			require.Equal(t, verified, l.Mixed(l.Of(1)) != nil)
			require.NoError(t, l.Mixed(l.Of(3)))
		}
	}
}

func TestNewChainWaitsForTheVerifier(t *testing.T) {
	dir := t.TempDir()
	verify := func(timestamp uint64) {
		start(t, dir, crossed(1, 2))
		db, err := interop.OpenVerifiedDB(dir)
		require.NoError(t, err)
		require.NoError(t, db.Commit(interop.VerifiedResult{Timestamp: timestamp}))
		require.NoError(t, db.Close())
	}
	grown := born(crossed(1, 2, 3))
	grown.Genesis = map[uint64]uint64{3: 951}
	verify(950)
	l, err := Read(dir, []Set{grown}, now)
	require.NoError(t, err)
	require.ErrorContains(t, l.Prepare(), "chain 3 cannot join the dependency set yet")
	verify(951) // as the error says
	start(t, dir, grown)
}
