package bundlepool

import (
	"context"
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
// called every slot. It also moves older executed bundles to the archive, a directory beside the file.
func (p *Pool) Save(path string) error {
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	dir := path + archiveSuffix
	keep := p.archiveIn(dir)
	err := p.write(path, false, 0)
	if err == nil && keep != nil { // the file now has the bundles that have left the archive
		err = removeOthers(dir, keep)
	}
	if err == nil {
		err = p.pageOut(dir)
	}
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.archive.strayFiles = true
	}
	return err
}

// Sync is Save for answering a sender: it only adds to a file that is intact, so its time does not grow with the pool.
// Calls that wait for one write share the next one.
func (p *Pool) Sync(path string) error {
	p.mu.Lock()
	wanted := p.version
	p.mu.Unlock()
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	return p.write(path, true, wanted)
}

// write brings the file up to date; for a sender, only up to the wanted version. The caller holds saveMu, and not mu.
func (p *Pool) write(path string, forSender bool, wanted uint64) (err error) {
	d := p.disk
	appends := d != nil && d.path == path && d.intact() && (forSender || d.size-d.snapshotSize <= max(d.snapshotSize, minCompact))

	p.mu.Lock()
	if err := p.archive.broken(); err != nil {
		p.mu.Unlock()
		return err
	}
	touched, version := p.touched, p.version
	appends = appends && touched != nil
	savedForSender := appends && forSender && (len(touched) == 0 || d.version >= wanted)
	if version == p.savedVersion || savedForSender {
		p.mu.Unlock()
		return nil
	}
	var c *storedCopy
	if appends {
		c = p.copyOf(touched)
	} else {
		c = p.copyStored()
	}
	p.touched = map[common.Hash]bool{}
	p.mu.Unlock()

	p.disk = nil // if this fails, what is in the file is not known
	if appends {
		err = d.append(d.changeTo(c, touched))
	} else {
		d, err = newDisk(path, c)
	}
	if err != nil {
		return fmt.Errorf("saving the bundle pool: %w", err)
	}
	d.version, p.disk = version, d
	if !appends || !forSender {
		p.savedVersion = version
	}
	return nil
}

// touch notes that a record has changed. Without that, the change does not reach the file.
func (p *Pool) touch(r *record) {
	p.version++
	p.outdate(r.entry.Hash)
}

// outdate has the next write include a bundle, but is no reason for one.
func (p *Pool) outdate(hash common.Hash) {
	if p.touched != nil {
		p.touched[hash] = true
	}
	if p.touchedSinceCopy != nil {
		p.touchedSinceCopy[hash] = true
	}
}

// copyOf is copyStored for some bundles.
func (p *Pool) copyOf(hashes map[common.Hash]bool) *storedCopy {
	c := p.copyHead()
	c.records = make([]record, 0, len(hashes))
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
func (p *Pool) Load(path string) error { return p.LoadContext(context.Background(), path) }

// LoadContext is Load that gives up when the context ends.
func (p *Pool) LoadContext(ctx context.Context, path string) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("loading the bundle pool: %w", err)
	}
	err = p.restoreFrom(ctx, data)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("loading the bundle pool from %s (move the file away to start without its bundles): %w", path, err)
	}
	return p.loadArchive(ctx, path+archiveSuffix)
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
