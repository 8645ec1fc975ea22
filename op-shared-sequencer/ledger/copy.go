package ledger

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"sort"
)

// Search yields the retained records as Slots does, beginning with the first whose agreement satisfies
// reached. As for sort.Search, reached must then hold for all later ones.
func (l *Ledger) Search(reached func(agreement []byte) bool) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		before, err := l.lastBefore(reached)
		if err != nil {
			yield(nil, err)
			return
		}
		l.records(before, 0)(yield)
	}
}

// lastBefore returns the newest entry whose agreement does not satisfy reached, nil if there is none. It
// reads no whole frames, and so checks no checksums: damage can only make it choose another entry.
func (l *Ledger) lastBefore(reached func(agreement []byte) bool) (_ *entry, err error) {
	l.files.RLock()
	defer l.files.RUnlock()
	if l.closed {
		return nil, ErrClosed
	}
	l.mu.RLock()
	entries := slices.Clone(l.state.entries)
	l.mu.RUnlock()
	i := sort.Search(len(entries), func(i int) bool {
		e := entries[i]
		agreement := make([]byte, e.agreementSize)
		if _, rerr := e.seg.file.ReadAt(agreement, e.agreementOff); rerr != nil {
			err = fmt.Errorf("read segment %s at offset %d: %w", e.seg.name, e.agreementOff, rerr)
		}
		return err != nil || reached(agreement)
	})
	if err != nil || i == 0 {
		return nil, err
	}
	return entries[i-1], nil
}

// Adopt appends a slot that came from other operators, without payloads, to a log that begins at a safe
// slot. A chain's first sealed block becomes its head, as if its payload was pruned. So nothing is built
// on the chain until derivation has brought the engine that far. Errors: as Append.
func (l *Ledger) Adopt(ctx context.Context, r *Record) error {
	if err := l.Append(ctx, r); err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	for _, seal := range r.Subblocks[len(r.Subblocks)-1].Seals {
		if seal.Deferred() || l.state.chains[seal.Chain] != nil {
			continue
		}
		head := rewindBody{Chain: seal.Chain, Hash: seal.BlockHash, Number: seal.Number, Time: uint64(r.Slot())}
		if _, err := l.write(encodeBody(kindAdvance, head)); err != nil {
			return fmt.Errorf("chain %s: record its first block in the ledger: %w", seal.Chain, err)
		}
		l.changeState(func() { l.state.advance(head) })
	}
	return nil
}

// Files returns the log's files by name, each up to its last whole record. After OpenReadOnly they stay
// readable until Close, whatever the log's owner appends or prunes.
func (l *Ledger) Files() map[string]*io.SectionReader {
	l.writing.Lock()
	defer l.writing.Unlock()
	files := make(map[string]*io.SectionReader, len(l.segments))
	for _, seg := range l.segments {
		files[seg.name] = io.NewSectionReader(seg.file, 0, seg.size)
	}
	return files
}
