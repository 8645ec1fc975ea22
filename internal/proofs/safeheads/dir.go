package safeheads

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

// Dir is the directory of one chain at our op-node, or at an op-supernode.
type Dir string

// ChainDir returns the one below a node's --data-dir.
func ChainDir(dataDir string, chain uint64) Dir {
	return Dir(filepath.Join(dataDir, strconv.FormatUint(chain, 10)))
}

func (d Dir) safeDB() string { return filepath.Join(string(d), "safe_db") }

// file has what was read from a source. Its name is a hash, as a URL may have credentials.
func (d Dir) file(source string) string {
	return filepath.Join(string(d), fmt.Sprintf("safe-heads-%.8x.json", sha256.Sum256([]byte(source))))
}

// files lists those that the node has yet to import.
func (d Dir) files() ([]string, error) {
	names, err := fs.Glob(os.DirFS(string(d)), "safe-heads-*.json")
	for i, name := range names {
		names[i] = filepath.Join(string(d), name)
	}
	return names, err
}

// stretch is a part of a history without a gap.
type stretch struct {
	Records []safedb.Record `json:"records"` // the oldest first
	// Replaced has the original outputs of the blocks that a verifier has found invalid, by number.
	Replaced map[uint64]eth.OutputV0 `json:"replaced"`
}

// loadStretch returns an empty one if there is no file.
func loadStretch(path string) (stretch, error) {
	var s stretch
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, fmt.Errorf("%w: run op-node read-safe-heads as op-node's user", err)
	}
	if err := json.Unmarshal(data, &s); err != nil {
		return s, fmt.Errorf("%s is damaged: %w: delete it, and run op-node read-safe-heads again", path, err)
	}
	return s, nil
}

func (s stretch) save(path string) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.Replace(durable.OS{}, path, data)
}

// view reads the SafeDB, if there is one, without disturbing its node.
func (d Dir) view(read func(*safedb.SafeDB) error) error {
	if _, err := os.Stat(d.safeDB()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	db, err := safedb.OpenReadOnly(d.safeDB())
	if err != nil {
		return fmt.Errorf("reading %s: %w", d.safeDB(), err)
	}
	defer db.Close()
	return read(db)
}

// Extent returns which blocks the node will know once it has imported all that was read, and has forgotten its newest
// records if L1 has reorganised them.
func (d Dir) Extent(ctx context.Context, l1 Hashes) (safedb.Extent, error) {
	// The files come first: a running node deletes one after it has merged it.
	paths, err := d.files()
	if err != nil {
		return safedb.Extent{}, err
	}
	var read [][]safedb.Record
	for _, path := range paths {
		s, err := loadStretch(path)
		if err != nil {
			return safedb.Extent{}, err
		}
		records, err := stillOnL1(ctx, l1, s.Records)
		if err != nil {
			return safedb.Extent{}, err
		}
		if len(records) > 0 {
			read = append(read, records)
		}
	}
	var e safedb.Extent
	err = d.view(func(db *safedb.SafeDB) (err error) {
		e, err = extentOnL1(ctx, db, l1)
		return err
	})
	for _, records := range read {
		first, last := records[0].SafeHead.Number, records[len(records)-1].SafeHead.Number
		if first > e.Next {
			e.Gaps = append(e.Gaps, safedb.Gap{From: e.Next, To: first - 1})
		}
		e.Gaps = e.Gaps.Without(first, last)
		e.Next = max(e.Next, last+1)
	}
	return e, err
}

// extentOnL1 ends with the last record whose L1 block is canonical.
func extentOnL1(ctx context.Context, db *safedb.SafeDB, l1 Hashes) (safedb.Extent, error) {
	e, err := db.Extent()
	if err != nil {
		return e, err
	}
	all, err := db.Records(0, math.MaxUint64)
	if err != nil {
		return e, err
	}
	kept, err := stillOnL1(ctx, l1, all)
	if err != nil || len(kept) == len(all) {
		return e, err
	}
	e.Next = 0
	if len(kept) > 0 {
		e.Next = kept[len(kept)-1].SafeHead.Number + 1
	}
	e.Gaps = e.Gaps.Without(e.Next, math.MaxUint64)
	return e, nil
}
