package stake

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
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
	Set common.Hash
	// Params returns the set's parameters in force.
	Params func() protocol.Params
	Clock  clock.Clock
	// Interval is the time between two reads. Operators see an L1 block as final within two of them.
	Interval time.Duration
	// Report receives the outcome of each read.
	Report func(error)
}

// Watch keeps the final entries that a set has yet to take. It implements cometbft.Registry, which explains the methods.
type Watch struct {
	cfg WatchConfig

	mu       sync.Mutex
	l1       Caller // nil until Run
	registry common.Address
	fits     protocol.Params // with which the registry was last found to be the set's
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
		w.count = 0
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
	w.mu.Lock()
	w.l1 = l1
	w.mu.Unlock()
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
	c, fits, from := Contract{L1: l1, Address: w.registry}, w.fits, w.taken
	w.mu.Unlock()
	params := w.cfg.Params()
	if c.Address == (common.Address{}) || c.Address != params.Registry { // in the second case, Follow is about to be called
		return nil
	}
	if params != fits {
		if err := checkAdoption(ctx, l1, w.cfg.Set, params); errors.Is(err, ErrOtherVersion) {
			w.forget()
			return err
		} else if err != nil {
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
	w.fits, w.count = params, count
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

// forget drops the entries, so that this operator neither proposes nor accepts them.
func (w *Watch) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fits, w.entries, w.seen = protocol.Params{}, nil, nil
}
