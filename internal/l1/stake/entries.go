package stake

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	funcEntryCount = w3.MustNewFunc("entryCount()", "uint64")
	funcEntries    = w3.MustNewFunc("entries(uint64,uint64)", "(address signer, uint64 power, uint64 chain, bytes32 consensusKey, string name, string node)[]")
)

// Entries returns a registry's entries from an index on, as many as a block can carry, and the number of all.
func (c Contract) Entries(ctx context.Context, from uint64) (entries []operators.Entry, count uint64, err error) {
	if err := c.read(ctx, funcEntryCount, nil, &count); err != nil || count <= from {
		return nil, count, err
	}
	var list []struct {
		Signer       common.Address
		Power, Chain uint64
		ConsensusKey [32]byte
		Name, Node   string
	}
	if err := c.read(ctx, funcEntries, []any{from, uint64(operators.MaxUpdateEntries)}, &list); err != nil {
		return nil, count, err
	}
	for _, e := range list[:min(len(list), operators.MaxUpdateEntries)] {
		o := operators.Operator{Name: e.Name, Address: e.Signer, ConsensusKey: e.ConsensusKey, Power: e.Power}
		entries = append(entries, operators.Entry{Operator: o, Node: e.Node, Chain: sequence.ChainID(e.Chain)}.Bounded())
	}
	return entries, count, nil
}

// WatchConfig configures a Watch.
type WatchConfig struct {
	Set   common.Hash
	Clock clock.Clock
	// Interval is the time between two reads. Operators see an L1 block as final within two of them.
	Interval time.Duration
	// Report receives the outcome of each read.
	Report func(error)
}

// Watch keeps the final entries that a set has yet to take. It implements cometbft.Registry, which explains the methods.
type Watch struct {
	cfg WatchConfig

	mu       sync.Mutex
	registry common.Address
	ours     bool // the registry is for this set
	taken    uint64
	count    uint64
	entries  []operators.Entry // from taken on
	seen     []time.Time       // when each was first read
}

// NewWatch makes a watch that follows no registry.
func NewWatch(cfg WatchConfig) *Watch { return &Watch{cfg: cfg} }

// Follow implements cometbft.Registry.
func (w *Watch) Follow(registry common.Address, taken uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	done := uint64(len(w.entries))
	if registry != w.registry {
		w.ours, w.count = false, 0
	} else if taken >= w.taken {
		done = min(done, taken-w.taken)
	}
	w.registry, w.taken, w.entries, w.seen = registry, taken, w.entries[done:], w.seen[done:]
}

// Final implements cometbft.Registry.
func (w *Watch) Final(registry common.Address, taken uint64) (entries []operators.Entry, settled int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if registry != w.registry || taken != w.taken {
		return nil, 0
	}
	for settled < len(w.seen) && w.cfg.Clock.Since(w.seen[settled]) >= 2*w.cfg.Interval {
		settled++
	}
	return w.entries, settled
}

// Count returns the number of entries in the newest final L1 block that was read.
func (w *Watch) Count() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count
}

const readTimeout = 30 * time.Second

// Run reads until ctx ends. Without a registry it does not ask L1.
func (w *Watch) Run(ctx context.Context, l1 Caller) {
	for w.cfg.Clock.SleepCtx(ctx, w.cfg.Interval) == nil {
		reading, cancel := context.WithTimeout(ctx, readTimeout)
		err := w.read(reading, l1)
		cancel()
		if ctx.Err() == nil {
			w.cfg.Report(err)
		}
	}
}

func (w *Watch) read(ctx context.Context, l1 Caller) error {
	w.mu.Lock()
	c, ours, from := Contract{L1: l1, Address: w.registry}, w.ours, w.taken
	w.mu.Unlock()
	if c.Address == (common.Address{}) {
		return nil
	}
	if !ours {
		if err := c.CheckSet(ctx, w.cfg.Set); err != nil {
			return err
		}
	}
	entries, count, err := c.Finalized().Entries(ctx, from)
	if errors.Is(err, ErrNoContract) { // its deployment is not final yet
		return nil
	} else if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.Address != w.registry || from > w.taken {
		return nil
	}
	w.ours, w.count = true, count
	// The newest answer counts, so that a wrong one does not outlast its L1 node. Callers may hold the old slices.
	entries = entries[min(uint64(len(entries)), w.taken-from):]
	seen := make([]time.Time, len(entries))
	for i, e := range entries {
		seen[i] = w.cfg.Clock.Now()
		if i < len(w.entries) && w.entries[i] == e {
			seen[i] = w.seen[i]
		}
	}
	w.entries, w.seen = entries, seen
	return nil
}

// ErrOtherSet says that a registry was deployed for another set.
var ErrOtherSet = errors.New("it is the registry of another set")

// CheckSet says whether the contract is a registry of this set.
func (c Contract) CheckSet(ctx context.Context, set common.Hash) error {
	id, err := c.SetID(ctx)
	if err == nil && id != set {
		return fmt.Errorf("%s: %w: %s, expected %s", c.Address, ErrOtherSet, id, set)
	}
	return err
}
