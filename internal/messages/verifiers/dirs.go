package verifiers

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
)

// verifierDir is a directory, with the chains whose logs it has.
type verifierDir struct {
	path string
	logs depsets.Members
}

// claim pairs a set with a directory that has logs of its chains. After a correction of the sets, one set can have several
// claims, and so can one directory.
type claim struct {
	place *Place
	dir   verifierDir
}

// findDirs gives each set the directory with its results, or else a vacant one.
func (l *Layout) findDirs() error {
	dirs, err := l.verifierDirs()
	if err != nil {
		return err
	}
	var claims []claim
	for i := range l.Places {
		for _, dir := range dirs {
			if p := &l.Places[i]; p.Lagoon != nil && dir.logs.HasAny(p.Members) {
				claims = append(claims, claim{p, dir})
			}
		}
	}
	slices.SortStableFunc(claims, strongerFirst)
	for _, c := range claims {
		if c.place.Dir == "" && !l.isGiven(c.dir.path) {
			c.place.Dir, c.place.Foreign = c.dir.path, c.foreign()
		}
	}
	for i := range l.Places {
		if p := &l.Places[i]; p.Lagoon != nil && p.Dir == "" {
			p.Dir = l.vacantDir(p, dirs)
		}
	}
	return nil
}

// verifierDirs lists the data directory itself, and then those of the later verifiers.
func (l *Layout) verifierDirs() ([]verifierDir, error) {
	later, err := numbered(filepath.Join(l.dataDir, "sets"), "")
	if err != nil {
		return nil, err
	}
	dirs := []verifierDir{{path: l.dataDir}}
	for _, number := range later {
		dirs = append(dirs, verifierDir{path: l.laterDir(number)})
	}
	for i := range dirs {
		if dirs[i].logs, err = numbered(dirs[i].path, logsPrefix); err != nil {
			return nil, err
		}
	}
	return dirs, nil
}

func (l *Layout) laterDir(number uint64) string {
	return filepath.Join(l.dataDir, "sets", fmt.Sprint(number))
}

func (l *Layout) isGiven(path string) bool {
	return slices.ContainsFunc(l.Places, func(p Place) bool { return p.Dir == path })
}

func (l *Layout) vacantDir(p *Place, dirs []verifierDir) string {
	if p.AtRoot && len(dirs[0].logs) == 0 {
		return l.dataDir
	}
	for number := p.Members[0]; ; number++ {
		path := l.laterDir(number)
		hasLogs := slices.ContainsFunc(dirs, func(d verifierDir) bool { return d.path == path && len(d.logs) > 0 })
		if !hasLogs && !l.isGiven(path) {
			return path
		}
	}
}

// strongerFirst prefers the directory of a set's oldest chain, since a set gains only new chains after Lagoon.
func strongerFirst(a, b claim) int {
	return cmp.Or(
		cmp.Compare(a.oldest(), b.oldest()),
		cmp.Compare(count(b.dir.logs, b.place.Hosted), count(a.dir.logs, a.place.Hosted)),
		cmp.Compare(len(a.foreign()), len(b.foreign())),
	)
}

// oldest returns the earliest genesis of the set's chains in the directory, and 0 for any from before Lagoon.
func (c claim) oldest() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, id := range c.dir.logs {
		switch {
		case c.place.BornWithLagoon.Has(id):
			oldest = min(oldest, c.place.Genesis[id])
		case c.place.Hosted.Has(id):
			return 0
		}
	}
	return oldest
}

func (c claim) foreign() depsets.Members {
	return slices.DeleteFunc(slices.Clone(c.dir.logs), c.place.Members.Has)
}
