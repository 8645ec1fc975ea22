package bundlepool

import (
	"maps"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// This file notes what changes in memory, and copies it, so that the store can write without memory.mu.

// touch notes that a record has changed. Without that, the change does not reach the file.
func (m *memory) touch(r *record) {
	m.version++
	m.outdate(r.entry.Hash)
}

// outdate has the next write include a bundle, but is no reason for one.
func (m *memory) outdate(hash common.Hash) {
	if m.touched != nil {
		m.touched[hash] = true
	}
	if m.touchedSinceCopy != nil {
		m.touchedSinceCopy[hash] = true
	}
}

// storedCopy is a copy of what a snapshot holds, so that nobody waits for its encoding.
type storedCopy struct {
	slot      sequence.Slot
	arrivals  uint64
	settled   []settledRecord
	records   []record
	withdrawn map[common.Hash]sequence.Slot
	tally     *tally
}

// copyHead copies all but the bundles.
func (m *memory) copyHead() *storedCopy {
	c := &storedCopy{slot: m.slot, arrivals: m.arrivals, withdrawn: map[common.Hash]sequence.Slot{}, tally: m.tally.stored(0)}
	for chain, n := range m.settled {
		c.settled = append(c.settled, settledRecord{chain, n})
	}
	return c
}

// copyStored copies records, but not what they point to: that is never changed in place.
func (m *memory) copyStored() *storedCopy {
	c := m.copyHead()
	c.records = make([]record, 0, len(m.active)+len(m.finished.byHash)+len(m.endedRepeats.byHash))
	maps.Copy(c.withdrawn, m.withdrawn)
	for _, known := range []map[common.Hash]*record{m.active, m.finished.byHash, m.endedRepeats.byHash} {
		for _, r := range known {
			c.records = append(c.records, *r)
		}
	}
	return c
}

// copyOf is copyStored for some bundles.
func (m *memory) copyOf(hashes map[common.Hash]bool) *storedCopy {
	c := m.copyHead()
	c.records = make([]record, 0, len(hashes))
	for hash := range hashes {
		if r := m.find(hash); r != nil {
			c.records = append(c.records, *r)
		}
		if expiry, ok := m.withdrawn[hash]; ok {
			c.withdrawn[hash] = expiry
		}
	}
	return c
}

func (c *storedCopy) byHash() map[common.Hash]*record {
	out := make(map[common.Hash]*record, len(c.records))
	for i := range c.records {
		out[c.records[i].entry.Hash] = &c.records[i]
	}
	return out
}
