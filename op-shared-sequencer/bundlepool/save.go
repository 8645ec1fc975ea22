package bundlepool

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Save makes what the pool holds durable in the file. It adds what has changed since the last
// Save, or replaces the file by a snapshot, whole or not at all: at first, and when the changes
// have become longer than that would be. It does nothing if nothing has changed, so it may be
// called every slot.
func (p *Pool) Save(path string) error { return p.write(path, false) }

// Sync makes every change of a bundle's state durable, as Save does, in a time that does not grow with the pool. It is
// for answering a sender. Calls that wait for one write share the next one.
func (p *Pool) Sync(path string) error { return p.write(path, true) }

// write brings the file up to date, with all bundles or with those whose states have changed.
func (p *Pool) write(path string, onlyTouched bool) (err error) {
	p.mu.Lock()
	wanted := p.version
	p.mu.Unlock()
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	d := p.disk
	appends := d != nil && d.path == path && d.intact()
	onlyTouched = onlyTouched && appends

	p.mu.Lock()
	touched, version := p.touched, p.version
	if version == p.savedVersion || onlyTouched && (len(touched) == 0 || d.version >= wanted) {
		p.mu.Unlock()
		return nil
	}
	var c *storedCopy
	if onlyTouched {
		c = p.copyOf(touched)
	} else {
		c = p.copyStored()
	}
	p.touched = map[common.Hash]bool{}
	p.mu.Unlock()

	p.disk = nil // if this fails, what is in the file is not known
	switch {
	case onlyTouched:
		err = d.append(d.changeTo(c, maps.Keys(touched)))
	case appends && d.size-d.snapshotSize <= max(d.snapshotSize, minCompact):
		err = d.append(d.changeTo(c, maps.Keys(d.records), maps.Keys(d.withdrawn)))
	default:
		d, err = newDisk(path, c)
	}
	if err != nil {
		return fmt.Errorf("saving the bundle pool: %w", err)
	}
	d.version, p.disk = version, d
	if !onlyTouched {
		p.savedVersion = version
	}
	return nil
}

// touch notes that a record has changed.
func (p *Pool) touch(r *record) {
	p.version++
	if p.touched != nil {
		p.touched[r.entry.Hash] = true
	}
}

// copyOf is copyStored for some bundles.
func (p *Pool) copyOf(hashes map[common.Hash]bool) *storedCopy {
	c := p.copyHead()
	for hash := range hashes {
		if r := p.find(hash); r != nil {
			c.records = append(c.records, *r)
		}
		if expiry, ok := p.withdrawn[hash]; ok {
			c.withdrawn[hash] = expiry
		}
	}
	return c
}

// Load restores what Save wrote. A missing file leaves the pool as it is.
// Error: ErrDamaged, or why the file could not be read.
func (p *Pool) Load(path string) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("loading the bundle pool: %w", err)
	}
	if err := p.Restore(data); err != nil {
		return fmt.Errorf("loading the bundle pool from %s (move the file away to start without its bundles): %w", path, err)
	}
	return nil
}

// minCompact is up to how many bytes of changes a file is not written anew.
const minCompact = 1 << 20

// disk is what a file holds.
type disk struct {
	path         string
	size         int64 // bytes of all of it
	snapshotSize int64 // without the changes
	key          frameKey
	height       uint64 // of its tally
	version      uint64 // of the pool, up to which it has every change of a state
	records      map[common.Hash]*record
	withdrawn    map[common.Hash]sequence.Slot
}

// newDisk replaces the file by a snapshot.
func newDisk(path string, c *storedCopy) (*disk, error) {
	data := c.encode()
	_, _, key, _ := frameKey(nil).cut(data[len(magic5):])
	size := int64(len(data))
	d := &disk{path: path, size: size, snapshotSize: size, key: key, records: c.byHash(), withdrawn: c.withdrawn}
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

// replace takes a bundle from the record that the file has to another. Either may be nil.
func (c *change) replace(before, r *record) {
	if before != nil && (r == nil || r.entry.Arrival != before.entry.Arrival) { // the file knows bundles by arrival
		c.Removed = append(c.Removed, before.entry.Arrival)
	}
	if r == nil {
		return
	}
	t := r.storedState()
	// A bundle that the file has is left out, or one that waits would be written again after each attempt. Only a file of
	// protocol version 2 may lack it: earlier releases read the others.
	if before == nil || before.entry != r.entry || c.Tally == nil {
		t.Bundle = r.entry.Bundle.Encode()
	}
	c.Bundles = append(c.Bundles, t)
}

// changeTo returns what the file lacks of a copy, and d takes it on. Of the given bundles, those that the copy lacks are forgotten.
func (d *disk) changeTo(c *storedCopy, compared ...iter.Seq[common.Hash]) *change {
	out := &change{Slot: c.slot, Arrivals: c.arrivals, Settled: c.settled, Tally: c.tally.stored(d.height)}
	records := c.byHash()
	for _, hashes := range compared {
		for hash := range hashes {
			if before := d.records[hash]; before != nil && records[hash] == nil {
				out.replace(before, nil)
				delete(d.records, hash)
			}
			_, was := d.withdrawn[hash]
			if _, is := c.withdrawn[hash]; was && !is {
				out.NotWithdrawn = append(out.NotWithdrawn, hash)
				delete(d.withdrawn, hash)
			}
		}
	}
	for hash, r := range records {
		if before := d.records[hash]; before == nil || !before.sameStored(r) {
			out.replace(before, r)
		}
	}
	for hash, expiry := range c.withdrawn {
		if _, ok := d.withdrawn[hash]; !ok { // the hash covers the expiry too
			out.Withdrawn = append(out.Withdrawn, withdrawnRecord{hash, expiry})
		}
	}
	maps.Copy(d.records, records)
	maps.Copy(d.withdrawn, c.withdrawn)
	return out
}

// sameStored says whether two copies of a record would be stored in the same way. What they point to is
// never changed in place, so comparing pointers is enough.
func (r *record) sameStored(o *record) bool {
	return r.entry == o.entry && r.state == o.state && r.attempts == o.attempts && r.undone == o.undone &&
		r.slot == o.slot && r.endedAt == o.endedAt && r.failure == o.failure && r.putOff == o.putOff &&
		r.timeouts == o.timeouts && r.undoneAt == o.undoneAt && r.replacedBy == o.replacedBy &&
		r.standing == o.standing && r.since == o.since &&
		sameSlice(r.items, o.items) && sameSlice(r.formerRelays, o.formerRelays) && sameSlice(r.replacedOn, o.replacedOn) &&
		sameSlice(r.repeated, o.repeated)
}

func sameSlice[T any](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
