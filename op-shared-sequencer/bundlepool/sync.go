package bundlepool

import (
	"fmt"
	"maps"

	"github.com/ethereum/go-ethereum/common"
)

// Sync makes every change of a bundle's state durable, as Save does, in a time that does not grow with the pool. It is
// for answering a sender. Calls that wait for one write share the next one.
func (p *Pool) Sync(path string) error {
	p.mu.Lock()
	wanted := p.version
	p.mu.Unlock()
	p.saveMu.Lock()
	defer p.saveMu.Unlock()
	d := p.disk
	if d == nil || d.path != path || !d.intact() {
		return p.save(path)
	}
	p.mu.Lock()
	touched, version := p.touched, p.version
	if len(touched) == 0 || d.version >= wanted {
		p.mu.Unlock()
		return nil
	}
	p.touched = map[common.Hash]bool{}
	c := p.copyHead()
	for hash := range touched {
		if r := p.find(hash); r != nil {
			c.records = append(c.records, *r)
		}
		if expiry, ok := p.withdrawn[hash]; ok {
			c.withdrawn[hash] = expiry
		}
	}
	p.mu.Unlock()
	p.disk = nil // if this fails, what is in the file is not known
	if err := d.append(d.changeOf(touched, c)); err != nil {
		return fmt.Errorf("saving the bundle pool: %w", err)
	}
	d.version = version
	p.disk = d
	return nil
}

// touch notes that a record has changed.
func (p *Pool) touch(r *record) {
	p.version++
	if p.touched != nil {
		p.touched[r.entry.Hash] = true
	}
}

// changeOf is what the file lacks of some bundles, of which c has those that are not forgotten. d takes it on.
func (d *disk) changeOf(touched map[common.Hash]bool, c *storedCopy) *change {
	out := d.head(c)
	records := c.byHash()
	for hash := range touched {
		out.replace(d.records[hash], records[hash])
		delete(d.records, hash)
	}
	maps.Copy(d.records, records)
	out.Withdrawn = withdrawnRecords(c.withdrawn)
	maps.Copy(d.withdrawn, c.withdrawn)
	return out
}
