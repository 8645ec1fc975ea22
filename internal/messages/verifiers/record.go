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
	// AtRoot are the chains whose super roots the RPC's root has served. Earlier releases have no rootFile.
	AtRoot depsets.Members `json:"atRoot"`
	Sets   []recordedSet   `json:"sets"`
}

type recordedSet struct {
	Members depsets.Members `json:"chains"`
	Lagoon  *uint64         `json:"lagoonTime,omitempty"`
}

// readRecord returns an empty one if there is no file.
func readRecord(dataDir string) (*record, error) {
	r := new(record)
	return r, load(filepath.Join(dataDir, recordFile), r, &r.Version)
}

func (l *Layout) writeRecord() error {
	r := record{Version: recordVersion, AtRoot: l.root.Chains}
	for _, p := range l.Places {
		r.Sets = append(r.Sets, recordedSet{p.Members, p.Lagoon})
	}
	return save(filepath.Join(l.dataDir, recordFile), r)
}

// load decodes a file into a value, of which version is a field. That stays 0 if there is no file.
func load(path string, value any, version *int) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf("%s: %w: delete it, and op-node writes it again", path, err)
	}
	if *version != recordVersion {
		return fmt.Errorf("%s has version %d, expected %d: start the release that wrote it", path, *version, recordVersion)
	}
	return nil
}

func save(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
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
