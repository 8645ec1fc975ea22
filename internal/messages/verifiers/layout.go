package verifiers

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
)

const (
	resultsFile = "VerifiedAtTimestamp.db"
	logsPrefix  = "chain-"
)

// Set is a dependency set as one node is configured with it.
type Set struct {
	Members depsets.Members
	// Hosted are the members that the node has. There is at least one.
	Hosted depsets.Members
	// BornWithLagoon are those of them whose genesis has Lagoon, so that no block depends on the set's size.
	BornWithLagoon depsets.Members
	// Genesis has the timestamps of the hosted chains' first blocks.
	Genesis map[uint64]uint64
	// Lagoon is the timestamp from which messages are verified. nil: there is none, and so no verifier.
	Lagoon *uint64
	// Main says that it is the set of --dependency-set.
	Main bool
}

// Place is where a set is verified and served.
type Place struct {
	Set
	// Dir is the verifier's, empty without Lagoon.
	Dir string
	// AtRoot says that the RPC's root serves its super roots. At most one set has it.
	AtRoot bool
	// Foreign are chains of other sets, whose logs the verifier has had.
	Foreign depsets.Members
}

// Layout has the places of all sets.
type Layout struct {
	Places []Place

	root    root
	dataDir string
	now     time.Time
}

// Read finds the sets' places in a data directory, which need not exist. It refuses sets that have been merged or split after Lagoon.
func Read(dataDir string, sets []Set, now time.Time) (*Layout, error) {
	last, err := readRecord(dataDir)
	if err != nil {
		return nil, err
	}
	if err := last.allows(sets, now); err != nil {
		return nil, fmt.Errorf("%w: dependency sets cannot merge or split after Lagoon. Restore the set, or, if it was never that of the chain's other nodes, "+
			"delete %s (docs/dependency-sets.md#sets-do-not-change-after-lagoon)", err, filepath.Join(dataDir, recordFile))
	}
	before, err := readRoot(dataDir, last)
	if err != nil {
		return nil, err
	}
	atRoot, after := before.pass(sets)
	l := &Layout{root: after, dataDir: dataDir, now: now}
	for i, set := range sets {
		l.Places = append(l.Places, Place{Set: set, AtRoot: i == atRoot})
	}
	return l, l.findDirs()
}

// numbered returns the chain IDs that follow a prefix in the names of a directory's entries.
func numbered(dir, prefix string) (ids depsets.Members, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		number, prefixed := strings.CutPrefix(e.Name(), prefix)
		if id, err := strconv.ParseUint(number, 10, 64); prefixed && err == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// Of returns the place of a chain's set, and the zero value if the node lacks the chain.
func (l *Layout) Of(chain uint64) Place {
	for _, p := range l.Places {
		if p.Hosted.Has(chain) {
			return p
		}
	}
	return Place{}
}

// Logs is the directory of a chain's logs.
func (p Place) Logs(chain uint64) string { return filepath.Join(p.Dir, fmt.Sprint(logsPrefix, chain)) }

// Mixed explains that a set was verified as one with chains of other sets. It is nil if it was not.
func (l *Layout) Mixed(p Place) error {
	if len(p.Foreign) == 0 || !passed(p.Lagoon, l.now) {
		return nil
	}
	return fmt.Errorf("the dependency set %s was verified as one with %s, so its old super roots are lost, and a block that other nodes have replaced may be safe here. "+
		"Stop op-node, and delete %s and %s* in %s (docs/dependency-sets.md#a-directory-that-verified-several-sets-as-one)", p.Members, p.Foreign, resultsFile, logsPrefix, p.Dir)
}

func passed(timestamp *uint64, now time.Time) bool {
	return timestamp != nil && *timestamp <= uint64(now.Unix())
}

// Prepare makes the directories, and records the sets. It is called before the verifiers start.
func (l *Layout) Prepare() error {
	for i := range l.Places {
		if err := l.Places[i].prepare(); err != nil {
			return err
		}
	}
	if err := l.writeRecord(); err != nil {
		return err
	}
	err := save(filepath.Join(l.dataDir, rootFile), l.root)
	if errors.Is(err, syscall.ENOSPC) {
		return nil // an upgraded node starts on a full disk too: the record has the same chains
	}
	return err
}

func (p *Place) prepare() error {
	if p.Dir == "" {
		return nil
	}
	if err := p.checkNewcomers(); err != nil {
		return err
	}
	if len(p.Foreign) == 0 {
		return os.MkdirAll(p.Dir, 0o755)
	}
	// A verifier makes its chains' directories before Lagoon, when sets can still change.
	if fresh, err := IsNew(p.Dir); err != nil || !fresh {
		return err
	}
	for _, id := range p.Foreign {
		if err := os.RemoveAll(p.Logs(id)); err != nil {
			return err
		}
	}
	p.Foreign = nil
	return nil
}

// checkNewcomers refuses a chain that joins with a genesis after the last result. The verifier would wait for ever for its block
// at the next timestamp.
func (p *Place) checkNewcomers() error {
	for _, id := range p.Hosted {
		if _, err := os.Stat(p.Logs(id)); err == nil {
			continue
		}
		found, err := readProgress(p.Dir)
		if err != nil {
			return err
		}
		if found.hasResults && found.last < p.Genesis[id] {
			return fmt.Errorf("chain %d cannot join the dependency set yet: its genesis is at timestamp %d, and the other chains are verified only up to %d. "+
				"Run op-node without it until their safe heads have passed its genesis", id, p.Genesis[id], found.last)
		}
	}
	return nil
}

// IsNew says whether the verifier of a directory neither runs nor has results, which rely on its logs as they are.
func IsNew(dir string) (bool, error) {
	found, err := readProgress(dir)
	return err == nil && !found.running && !found.hasResults, err
}

// progress is how far a directory's verifier has come.
type progress struct {
	running    bool // then nothing else is known
	hasResults bool
	last       uint64 // the timestamp of its newest result
}

// readProgress also makes the directory.
func readProgress(dir string) (progress, error) {
	path := filepath.Join(dir, resultsFile)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return progress{}, os.MkdirAll(dir, 0o755)
	}
	lock := flock.New(path) // opening the database would wait for its lock without an end
	if free, err := lock.TryLock(); err != nil || !free {
		return progress{running: true}, err
	}
	if err := lock.Unlock(); err != nil {
		return progress{}, err
	}
	db, err := interop.OpenVerifiedDB(dir)
	if err != nil {
		return progress{}, err
	}
	last, verified := db.LastTimestamp()
	return progress{hasResults: verified, last: last}, db.Close()
}
