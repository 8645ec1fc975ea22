package bundlepool

import (
	"errors"
	"os"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// disk is what a file holds.
type disk struct {
	path         string
	size         int64 // bytes of all of it
	snapshotSize int64 // without the changes
	key          frameKey
	height       uint64 // of its tally
	version      uint64 // of the pool, up to which it has every change
	entries      map[common.Hash]*Entry
	withdrawn    map[common.Hash]sequence.Slot
}

// newDisk replaces the file by a snapshot.
func newDisk(path string, c *storedCopy) (*disk, error) {
	data := c.encode()
	_, _, key, _ := frameKey(nil).cut(data[len(magic5):])
	size := int64(len(data))
	d := &disk{path: path, size: size, snapshotSize: size, key: key, entries: make(map[common.Hash]*Entry, len(c.records)), withdrawn: c.withdrawn}
	for i := range c.records {
		e := c.records[i].entry
		d.entries[e.Hash] = e
	}
	if c.tally != nil {
		d.height = c.tally.Height
	}
	return d, durable.Replace(durable.OS{}, path, data)
}

// intact says whether the file is as it was left.
func (d *disk) intact() bool {
	st, err := os.Stat(d.path)
	return err == nil && st.Size() == d.size
}

func (d *disk) append(c *change) (err error) {
	data := d.key.frame(c)
	if c.Tally != nil {
		d.height = c.Tally.Height
	}
	f, err := durable.OpenReserved(d.path, os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.Write(data); err != nil {
		return err
	}
	d.size += int64(len(data))
	return f.Sync()
}

// replace takes a bundle from the entry that the file has to a record. Either may be nil.
func (c *change) replace(before *Entry, r *record) {
	if before != nil && (r == nil || r.entry.Arrival != before.Arrival) { // the file knows bundles by arrival
		c.Removed = append(c.Removed, before.Arrival)
	}
	if r == nil {
		return
	}
	t := r.storedState()
	// A bundle that the file has is left out, or one that waits would be written again after each attempt. Only a file of
	// protocol version 2 may lack it: earlier releases read the others.
	if before != r.entry || c.Tally == nil {
		t.Bundle = r.entry.Bundle.Encode()
	}
	c.Bundles = append(c.Bundles, t)
}

// changeTo returns what the file lacks of a copy of some bundles, and d takes it on. Those that the copy lacks are forgotten.
func (d *disk) changeTo(c *storedCopy, hashes map[common.Hash]bool) *change {
	out := &change{Slot: c.slot, Arrivals: c.arrivals, Settled: c.settled, Tally: c.tally.stored(d.height)}
	records := c.byHash()
	for hash := range hashes {
		r := records[hash]
		out.replace(d.entries[hash], r)
		if r == nil {
			delete(d.entries, hash)
		} else {
			d.entries[hash] = r.entry
		}
		_, was := d.withdrawn[hash]
		switch expiry, is := c.withdrawn[hash]; { // the hash covers the expiry too
		case is && !was:
			out.Withdrawn = append(out.Withdrawn, withdrawnRecord{hash, expiry})
			d.withdrawn[hash] = expiry
		case was && !is:
			out.NotWithdrawn = append(out.NotWithdrawn, hash)
			delete(d.withdrawn, hash)
		}
	}
	return out
}
