package ledger

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Append writes a sealed slot; when it returns without an error the slot is on the disk.
// With an error the log is unchanged, except with ErrBroken: then the slot may be there
// or not, and opening the log again finds out. The context only counts before the write.
//
// Each payload must build on its chain's head, or on a block the log does not hold or
// holds void, which starts a new run; its slot must be after its chain's head's.
// Errors: ErrBadRecord, ErrNotNext, ErrTooLarge, ErrBroken, ErrClosed, and the file system's.
func (l *Ledger) Append(ctx context.Context, r *Record) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := r.Check(); err != nil {
		return err
	}
	body, idx, err := encodeRecord(r)
	if err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	if err := l.state.check(idx); err != nil {
		return err
	}
	if idx.Parent != l.state.last && l.state.last != (common.Hash{}) {
		l.log.Warn("The agreed slot does not follow the ledger's last one", "slot", idx.Slot, "parent", idx.Parent,
			"lastSlot", l.state.slot, "last", l.state.last)
	}
	for _, p := range idx.Payloads {
		if c := l.state.chains[p.Chain]; c != nil && c.head.Hash != p.Parent {
			l.log.Info("A new run of logged blocks begins", "chain", p.Chain, "slot", idx.Slot, "block", p.Number,
				"parent", p.Parent, "head", c.head)
		}
	}
	at, err := l.write(body)
	if err != nil {
		return fmt.Errorf("append slot %d to the ledger: %w", idx.Slot, err)
	}
	l.changeState(func() { l.state.addSlot(idx, at) })
	return nil
}

// Rewind records that a chain has another head than its newest block: it went back to
// one of its blocks (L1 reorg), or derivation made this one. What the block does not
// descend from is void from here on. Synced, and all or nothing, like Append. Idempotent.
func (l *Ledger) Rewind(ctx context.Context, chain sequence.ChainID, to eth.BlockID) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	r := rewindBody{Chain: chain, Hash: to.Hash, Number: to.Number}
	var from eth.BlockID
	if c := l.state.chains[chain]; c != nil {
		from = c.head
		if b, ok := l.held(chain, to.Hash); ok {
			r.Time = uint64(b.slot)
		}
	}
	if from == to && l.state.following(chain, to.Hash) == nil {
		return nil
	}
	if _, err := l.write(encodeBody(kindRewind, r)); err != nil {
		return fmt.Errorf("chain %s: record the rewind to %s in the ledger: %w", chain, to, err)
	}
	l.changeState(func() { l.state.rewind(r) })
	l.log.Info("Ledger follows a rewind", "chain", chain, "from", from, "to", to)
	return nil
}

// Advance records that a chain came to the block that follows its head in an agreed slot,
// and the block, if the slot's record lacks it: the operator could not run it when it was
// agreed, and has made it since. Synced, and all or nothing, like Append.
// Errors: ErrBadRecord, ErrTooLarge, ErrBroken, ErrClosed, and the file system's.
func (l *Ledger) Advance(ctx context.Context, chain sequence.ChainID, env *eth.ExecutionPayloadEnvelope) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p := env.ExecutionPayload
	fail := func(err error) error {
		return fmt.Errorf("chain %s: record its block %s in the ledger: %w", chain, p.ID(), err)
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	if b, ok := l.held(chain, p.BlockHash); ok {
		r := rewindBody{Chain: chain, Hash: p.BlockHash, Number: b.number, Time: uint64(b.slot)}
		if _, err := l.write(encodeBody(kindAdvance, r)); err != nil {
			return fail(err)
		}
		l.changeState(func() { l.state.advance(r) })
		return nil
	}
	body, idx, err := encodeMade(chain, env)
	if err != nil {
		return fail(fmt.Errorf("%w: %w", ErrBadRecord, err))
	}
	at, err := l.write(body)
	if err != nil {
		return fail(err)
	}
	l.changeState(func() { l.state.made(idx, at) })
	return nil
}

// Prune gives up a chain's blocks below a number. The caller sees to it that they are
// safe on L1 and that the chain's engine has them, with their state, on its disk. Space
// comes free in whole segments, once no chain needs any block of the oldest.
func (l *Ledger) Prune(ctx context.Context, chain sequence.ChainID, below uint64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	c := l.state.chains[chain]
	if c == nil || below <= c.below {
		return nil
	}
	return l.prune(chain, below)
}

// PruneBefore is Prune for a chain that has left, and so has no safe head. It gives up the chain's blocks in the slots
// before the given one. That includes those above its head, which this operator never made or which were taken back.
func (l *Ledger) PruneBefore(ctx context.Context, chain sequence.ChainID, slot sequence.Slot) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	below := l.state.boundBefore(chain, slot)
	if below == 0 || l.state.chains[chain] == nil {
		return nil
	}
	return l.prune(chain, below)
}

func (l *Ledger) prune(chain sequence.ChainID, below uint64) error {
	p := pruneBody{Chain: chain, Below: below}
	if _, err := l.write(encodeBody(kindPrune, p)); err != nil {
		return fmt.Errorf("chain %s: prune the ledger below block %d: %w", chain, below, err)
	}
	l.changeState(func() { l.state.prune(p) })
	return l.removeUnused()
}

// Finalize notes a block that is final on L1. Refill names it to an engine that a crash
// has taken back to before it. Otherwise the op-node would derive the chain from its genesis.
// A block that is not newer than the one that is known changes nothing.
func (l *Ledger) Finalize(ctx context.Context, chain sequence.ChainID, block eth.BlockID) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.updateStats()
	c := l.state.chains[chain]
	if c == nil || block.Number <= c.final.Number {
		return nil
	}
	f := finalBody{Chain: chain, Hash: block.Hash, Number: block.Number}
	if _, err := l.write(encodeBody(kindFinal, f)); err != nil {
		return fmt.Errorf("chain %s: note final block %s in the ledger: %w", chain, block, err)
	}
	l.changeState(func() { l.state.finalize(f) })
	return nil
}

// write appends a frame and syncs it. After an error the log is as before, or broken.
// The caller enters it into the state.
func (l *Ledger) write(body []byte) (frameAt, error) {
	switch {
	case l.closed:
		return frameAt{}, ErrClosed
	case l.readOnly:
		return frameAt{}, ErrReadOnly
	case l.broken != nil:
		return frameAt{}, fmt.Errorf("%w: %w", ErrBroken, l.broken)
	case len(body) > l.maxRecord || len(body) > math.MaxUint32:
		return frameAt{}, fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, len(body), l.maxRecord)
	}
	seg := l.segments[len(l.segments)-1]
	if seg.first+1 < l.seq && seg.size+frameHeader+int64(len(body)) > l.segmentSize {
		if named, err := l.addSegment(); err != nil {
			if named {
				l.broken = err
			}
			return frameAt{}, err
		}
		seg = l.segments[len(l.segments)-1]
	}
	frame := appendFrame(make([]byte, 0, frameHeader+len(body)), seg.mark, l.seq, body)
	if _, err := seg.file.WriteAt(frame, seg.size); err != nil {
		err = fmt.Errorf("write segment %s: %w", seg.name, err)
		if cerr := truncate(seg); cerr != nil {
			l.broken = errors.Join(err, fmt.Errorf("cut segment %s at offset %d: %w", seg.name, seg.size, cerr))
			return frameAt{}, fmt.Errorf("%w: %w", ErrBroken, l.broken)
		}
		return frameAt{}, err
	}
	start := l.now()
	err := seg.file.Sync()
	l.metrics.LedgerSynced(l.now().Sub(start), err)
	if err != nil {
		// The kernel may have dropped the pages and call the next sync a success.
		l.broken = fmt.Errorf("sync segment %s: %w", seg.name, err)
		return frameAt{}, fmt.Errorf("%w: %w", ErrBroken, l.broken)
	}
	at := frameAt{seg, seg.size, len(body)}
	seg.size += int64(len(frame))
	l.seq++
	return at, nil
}

// addSegment begins a new file with the current state.
func (l *Ledger) addSegment() (named bool, err error) {
	var mark [8]byte
	if _, err := io.ReadFull(l.rand, mark[:]); err != nil {
		return false, fmt.Errorf("draw a segment's mark: %w", err)
	}
	seg, named, err := createSegment(l.dir, l.seq, binary.LittleEndian.Uint64(mark[:]), encodeBody(kindState, l.state.body()))
	if err != nil {
		return named, err
	}
	l.segments = append(l.segments, seg)
	l.seq++
	return true, nil
}

// removeUnused deletes the oldest segments that hold no retained record.
func (l *Ledger) removeUnused() error {
	for len(l.segments) > 1 && (len(l.state.entries) == 0 || l.state.entries[0].seg != l.segments[0]) {
		seg := l.segments[0]
		// Each removal is synced before the next, or a crash could leave a hole.
		if err := l.dir.remove(seg.name); err != nil {
			return fmt.Errorf("remove segment %s: %w", seg.name, err)
		}
		l.segments = slices.Delete(l.segments, 0, 1)
		l.files.Lock() // nobody reads it any more
		err := seg.file.Close()
		l.files.Unlock()
		if err := errors.Join(err, l.dir.sync()); err != nil {
			return fmt.Errorf("remove segment %s: %w", seg.name, err)
		}
	}
	return l.removeStraySummaries()
}

// changeState changes the state. The caller is writing.
func (l *Ledger) changeState(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}
