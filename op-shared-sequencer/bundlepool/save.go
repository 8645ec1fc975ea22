package bundlepool

import (
	"errors"
	"fmt"
	"os"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Save makes what the pool holds durable in the file. It adds what has changed since the last
// Save, or replaces the file by a snapshot, whole or not at all: at first, and when the changes
// have become longer than that would be. It does nothing if nothing has changed, so it may be
// called every slot.
func (p *Pool) Save(path string) error {
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	return p.save(path)
}

// save is called with saveMu held, and without mu.
func (p *Pool) save(path string) error {
	p.mu.Lock()
	version := p.version
	if version == p.savedVersion {
		p.mu.Unlock()
		return nil
	}
	c := p.copyStored()
	p.touched = map[common.Hash]bool{}
	p.mu.Unlock()
	d := p.disk
	p.disk = nil // if this fails, what is in the file is not known
	var err error
	if d == nil || d.path != path || d.size-d.snapshotSize > max(d.snapshotSize, minCompact) || !d.intact() {
		d, err = newDisk(path, c)
	} else {
		err = d.appendChange(c)
	}
	if err != nil {
		return fmt.Errorf("saving the bundle pool: %w", err)
	}
	d.version = version
	p.savedVersion, p.disk = version, d
	return nil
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

// appendChange adds what has changed to the file. After an error d is of no use.
func (d *disk) appendChange(c *storedCopy) error {
	records := c.byHash()
	diff := d.changeTo(c, records)
	d.records, d.withdrawn = records, c.withdrawn
	return d.append(diff)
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

// head is a change without bundles.
func (d *disk) head(c *storedCopy) *change {
	return &change{Slot: c.slot, Arrivals: c.arrivals, Settled: c.settled, Tally: c.tally.stored(d.height)}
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

// changeTo is what the file lacks.
func (d *disk) changeTo(c *storedCopy, records map[common.Hash]*record) *change {
	out := d.head(c)
	for hash, r := range records {
		if before := d.records[hash]; before == nil || !before.sameStored(r) {
			out.replace(before, r)
		}
	}
	for hash, before := range d.records {
		if records[hash] == nil {
			out.replace(before, nil)
		}
	}
	for hash, expiry := range c.withdrawn {
		if _, ok := d.withdrawn[hash]; !ok { // the hash covers the expiry too
			out.Withdrawn = append(out.Withdrawn, withdrawnRecord{hash, expiry})
		}
	}
	for hash := range d.withdrawn {
		if _, ok := c.withdrawn[hash]; !ok {
			out.NotWithdrawn = append(out.NotWithdrawn, hash)
		}
	}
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
