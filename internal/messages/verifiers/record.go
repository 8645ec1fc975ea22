package verifiers

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const (
	recordFile    = "dependency-sets.json"
	recordVersion = 1
)

// record is what a start leaves for the next one.
type record struct {
	Version int `json:"version"`
	// AtRoot are the chains whose super roots the RPC's root has served.
	AtRoot depsets.Members `json:"atRoot"`
	Sets   []recordedSet   `json:"sets"`
}

type recordedSet struct {
	Members depsets.Members `json:"chains"`
	Lagoon  *uint64         `json:"lagoonTime,omitempty"`
}

func readRecord(dataDir string) (*record, error) {
	path := filepath.Join(dataDir, recordFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		served, err := servedSoFar(dataDir)
		return &record{AtRoot: served}, err
	}
	if err != nil {
		return nil, err
	}
	r := new(record)
	if err := json.Unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("%s: %w: delete it, and op-node writes it again", path, err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("%s has version %d, expected %d: start the release that wrote it", path, r.Version, recordVersion)
	}
	return r, nil
}

// servedSoFar returns the chains of a directory without a record, as earlier releases and op-supernode leave it: those of its
// verifier, or before Lagoon those with safe heads.
func servedSoFar(dataDir string) (depsets.Members, error) {
	verified, err := numbered(dataDir, logsPrefix)
	if err != nil || len(verified) > 0 {
		return verified, err
	}
	chains, err := numbered(dataDir, "")
	return slices.DeleteFunc(chains, func(id uint64) bool {
		_, err := os.Stat(filepath.Join(dataDir, fmt.Sprint(id), "safe_db"))
		return errors.Is(err, fs.ErrNotExist)
	}), err
}

func (l *Layout) writeRecord() error {
	r := record{Version: recordVersion}
	for _, p := range l.Places {
		r.Sets = append(r.Sets, recordedSet{p.Members, p.Lagoon})
		if p.AtRoot {
			r.AtRoot = p.Hosted
		}
	}
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	path := filepath.Join(l.dataDir, recordFile)
	if old, err := os.ReadFile(path); err == nil && slices.Equal(old, data) {
		return nil // so a node restarts on a full disk too
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.Write(durable.OS{}, path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// allows names a chain whose set has changed after Lagoon. A Lagoon that has been postponed meanwhile was not crossed.
func (r *record) allows(sets []Set, now time.Time) error {
	for _, was := range r.Sets {
		for _, is := range sets {
			shared := slices.IndexFunc(is.Hosted, was.Members.Has)
			crossed := passed(was.Lagoon, now) && passed(is.Lagoon, now)
			if shared >= 0 && crossed && !r.continues(was.Members, is) {
				return fmt.Errorf("chain %d crossed Lagoon in the dependency set %s, and is now in %s", is.Hosted[shared], was.Members, is.Members)
			}
		}
	}
	return nil
}

// continues says whether a set is the same as before, or has only gained chains that never were in another one.
func (r *record) continues(was depsets.Members, is Set) bool {
	gained := slices.DeleteFunc(slices.Clone(is.Members), was.Has)
	cameFromAnotherSet := func(id uint64) bool {
		recorded := slices.ContainsFunc(r.Sets, func(s recordedSet) bool { return s.Members.Has(id) })
		return recorded || !is.BornWithLagoon.Has(id)
	}
	switch {
	case len(is.Members)-len(gained) < len(was): // it has lost a member
		return false
	case len(gained) == 0:
		return true
	case len(was) == 1 && !is.BornWithLagoon.Has(was[0]): // Lagoon gave it no interop contracts
		return false
	default:
		return !slices.ContainsFunc(gained, cameFromAnotherSet)
	}
}
