package contradiction

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// dirName is the journal's directory in a data directory. It has a JSON file for each contradiction.
	dirName = "contradictions"
	// recentFor is how long status and metrics report a contradiction.
	recentFor = time.Hour
	// keptFor is how long its file is kept at least.
	keptFor = 7 * 24 * time.Hour
)

// Slots reads agreed slots as ledger.Ledger.Slots does.
type Slots func(from sequence.Slot) iter.Seq2[*ledger.Record, error]

// Journal keeps an operator's contradictions over restarts. It is safe for concurrent use.
type Journal struct {
	dir   string
	slots Slots
	now   func() time.Time

	mu  sync.Mutex       // held over writes
	all []*Contradiction // oldest first
	// growing is each chain's newest one. The operators may agree on more blocks of its branch before all have seen L1's.
	growing map[sequence.ChainID]*Contradiction

	recent atomic.Pointer[recent] // status and metrics must not wait for the disk
}

// recent has the contradictions of the hour before the last write, and until when each chain's are reported.
type recent struct {
	byChain map[sequence.ChainID]Summary
	until   map[sequence.ChainID]time.Time
}

// Open opens the journal in a shared sequencer's data directory.
func Open(dataDir string, slots Slots, now func() time.Time) (*Journal, error) {
	dir := filepath.Join(dataDir, dirName)
	all, err := load(dir)
	if err != nil {
		return nil, err
	}
	j := &Journal{dir: dir, slots: slots, now: now, all: all, growing: map[sequence.ChainID]*Contradiction{}}
	j.publish()
	return j, nil
}

// Read returns the contradictions in a data directory, oldest first. Its operator may be running.
func Read(dataDir string) ([]Contradiction, error) {
	all, err := load(filepath.Join(dataDir, dirName))
	return withoutWhollyLost(all), err
}

func load(dir string) ([]*Contradiction, error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("listing contradictions by L1: %w", err)
	}
	var all []*Contradiction
	for _, f := range files {
		if filepath.Ext(f.Name()) != ".json" {
			continue
		}
		path := filepath.Join(dir, f.Name())
		c := new(Contradiction)
		data, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(data, c)
		}
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w. It is only a report: move it away", path, err)
		}
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b *Contradiction) int { return a.Seen.Compare(b.Seen) })
	return all, nil
}

// Add records that derivation made the block derived, from an L1 block, in the place of the chain's block of an agreed
// slot. It then reads the ledger for the blocks on top of that one, which takes long if they are many.
func (j *Journal) Add(ctx context.Context, chain sequence.ChainID, agreed *ledger.Record, derived, l1 eth.BlockID) error {
	opening := agreed.Subblocks[0].Opening(chain)
	parent := opening.Parent()
	c := &Contradiction{Chain: chain, Seen: j.now().UTC(), Parent: parent, Derived: derived, L1: l1, From: agreed.Slot(), Last: parent}
	c.extend(agreed.Subblocks)
	if !j.insert(c) {
		return nil
	}
	saved := j.save(c) // before the long read too: the alert must not wait for it
	return errors.Join(saved, j.trace(ctx, c), j.save(c), j.prune())
}

// insert is false for a contradiction that is known: derivation repeats blocks that an engine has lost.
func (j *Journal) insert(c *Contradiction) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if slices.ContainsFunc(j.all, func(known *Contradiction) bool { return known.Derived == c.Derived }) {
		return false
	}
	j.all = append(j.all, c)
	j.growing[c.Chain] = c
	return true
}

// trace follows the replaced branch through the ledger.
func (j *Journal) trace(ctx context.Context, c *Contradiction) error {
	for r, err := range j.slots(c.From) {
		if err := errors.Join(err, ctx.Err()); err != nil {
			return fmt.Errorf("reading the replaced blocks from slot %d on: %w", c.From, err)
		}
		j.mu.Lock()
		c.extend(r.Subblocks)
		j.mu.Unlock()
	}
	return nil
}

// Missed takes a slot that is in the ledger, and whose block the chain did not get: it may be on a replaced branch.
func (j *Journal) Missed(chain sequence.ChainID, slot []*sequence.Subblock) error {
	j.mu.Lock()
	c := j.growing[chain]
	grown := c != nil && c.extend(slot)
	j.mu.Unlock()
	if !grown {
		return nil
	}
	return j.save(c)
}

func (j *Journal) path(c *Contradiction) string {
	return filepath.Join(j.dir, fmt.Sprintf("%s-%d-%x.json", c.Chain, c.Derived.Number, c.Derived.Hash[:8]))
}

func (j *Journal) save(c *Contradiction) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	defer j.publish()
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(j.dir, 0o700); err != nil {
		return err
	}
	return durable.Replace(durable.OS{}, j.path(c), data)
}

func (j *Journal) prune() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for len(j.all) > 0 && j.now().Sub(j.all[0].Seen) > keptFor {
		if err := os.Remove(j.path(j.all[0])); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		j.all = j.all[1:]
	}
	return nil
}

// publish works out the answer of Recent. The caller holds mu.
func (j *Journal) publish() {
	last := slices.DeleteFunc(slices.Clone(j.all), func(c *Contradiction) bool { return j.now().Sub(c.Seen) >= recentFor })
	r := &recent{byChain: Summarize(withoutWhollyLost(last)), until: map[sequence.ChainID]time.Time{}}
	for _, c := range last {
		r.until[c.Chain] = c.Seen.Add(recentFor)
	}
	j.recent.Store(r)
}

// Recent sums up a chain's latest contradictions. It is false if there was none in the last hour. It does not block.
func (j *Journal) Recent(chain sequence.ChainID) (Summary, bool) {
	r := j.recent.Load()
	if !j.now().Before(r.until[chain]) {
		return Summary{}, false
	}
	return r.byChain[chain], true
}
