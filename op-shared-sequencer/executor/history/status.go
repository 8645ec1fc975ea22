package history

import (
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// progress says which blocks are being read from the source, and up to which they are.
type progress struct {
	filling      atomic.Bool
	from, at, to atomic.Uint64
}

func (p *progress) begin(from, to uint64) {
	p.from.Store(from)
	p.at.Store(from)
	p.to.Store(to)
	p.filling.Store(true)
}

func (p *progress) end() { p.filling.Store(false) }

// Status of a chain's history.
type Status struct {
	First, Head uint64 // block numbers; 0 if it is empty
	HeadTime    uint64 // seconds
	Filled      bool   // it has blocks
	// Complete says whether the history begins early enough: see History.Complete.
	Complete bool
	// Filling says whether blocks are being read from the engine: from block From to To, and now At.
	// When none are, these three are of the last time.
	Filling      bool
	From, At, To uint64
}

// Status returns the status of a chain's history, false if the chain is not known.
func (h *History) Status(id sequence.ChainID) (Status, bool) {
	c := h.chains[id]
	if c == nil {
		return Status{}, false
	}
	p := &c.progress
	s := Status{Filling: p.filling.Load(), From: p.from.Load(), At: p.at.Load(), To: p.to.Load()}
	c.mu.RLock()
	defer c.mu.RUnlock()
	s.First, s.Head, s.HeadTime, s.Filled, s.Complete = c.first.Number, c.head.Number, c.head.Time, c.filled, c.complete()
	return s, true
}

// Bytes returns the size of a chain's history on the disk. It makes a few system calls.
func (h *History) Bytes(id sequence.ChainID) int64 {
	c := h.chains[id]
	if c == nil {
		return 0
	}
	var sum int64
	// Files may come and go meanwhile. A file that cannot be read does not count.
	_ = filepath.WalkDir(c.dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // see above
		}
		if info, err := d.Info(); err == nil {
			sum += info.Size()
		}
		return nil
	})
	return sum
}

// RetentionUsed is how far back the longest history reaches, as a share of the time for which blocks are kept.
func (h *History) RetentionUsed() (most float64) {
	for _, c := range h.chains {
		c.mu.RLock()
		kept := c.expiry + c.margin + pruneEvery*c.cfg.BlockTime
		if c.kept(c.head.Time) <= c.head.Time { // before interop, all blocks are kept
			most = max(most, float64(c.head.Time-c.first.Timestamp)/float64(kept))
		}
		c.mu.RUnlock()
	}
	return most
}
