package safedb

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble"
)

// Derivation never goes back behind the engine's finalized block. If another op-node has finalized blocks meanwhile,
// the database gets no records of them. Upstream then answers with the next record, whose L1 block is too late, and a
// challenger attacks honest proposals. This file remembers such blocks, and refuses questions about them.

// ErrGap is the answer to a question about blocks that became safe without this database.
var ErrGap = errors.New("the history of safe heads has a gap")

// gapsKey has the gaps as JSON. It is outside the range of keys that upstream reads.
var gapsKey = []byte("\xffgaps")

// Gap is a range of L2 blocks, both ends included, of which it is not known which L1 block made them safe.
type Gap struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// Gaps are ascending, and do not overlap.
type Gaps []Gap

// Without returns what is left of the gaps outside a range, whose ends are included.
func (gaps Gaps) Without(from, to uint64) Gaps {
	var left Gaps
	for _, g := range gaps {
		if g.From < from {
			left = append(left, Gap{g.From, min(g.To, from-1)})
		}
		if g.To > to {
			left = append(left, Gap{max(g.From, to+1), g.To})
		}
	}
	return left
}

func (gaps Gaps) around(block uint64) (Gap, bool) {
	i := slices.IndexFunc(gaps, func(g Gap) bool { return g.From <= block && block <= g.To })
	if i < 0 {
		return Gap{}, false
	}
	return gaps[i], true
}

type acrossGapsKey struct{}

// AcrossGaps is for callers to whom too late an L1 block does no harm. They get upstream's answers instead of ErrGap.
func AcrossGaps(ctx context.Context) context.Context {
	return context.WithValue(ctx, acrossGapsKey{}, true)
}

// OutsideGaps undoes AcrossGaps.
func OutsideGaps(ctx context.Context) context.Context {
	return context.WithValue(ctx, acrossGapsKey{}, nil)
}

// refuseGap is called with the lock.
func (d *SafeDB) refuseGap(ctx context.Context, block uint64) error {
	if ctx.Value(acrossGapsKey{}) != nil {
		return nil
	}
	gaps, err := d.storedGaps()
	if err != nil {
		return err
	}
	if g, found := gaps.around(block); found {
		return fmt.Errorf("%w from block %d to %d: ask another node, or fill it with op-node read-safe-heads", ErrGap, g.From, g.To)
	}
	return nil
}

// beginningIsMarked says whether it is known after which block derivation began. The first record then answers for all the
// blocks since. Upstream refuses those, and a verifier that needs one halts.
func (d *SafeDB) beginningIsMarked() bool {
	gaps, _ := d.storedGaps() // after an error the answer is upstream's
	_, marked := gaps.around(0)
	return marked
}

func (d *SafeDB) storedGaps() (Gaps, error) {
	value, closer, err := d.db.Get(gapsKey)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer closer.Close()
	var gaps Gaps
	if err := json.Unmarshal(value, &gaps); err != nil {
		return nil, fmt.Errorf("%w: gaps: %w", ErrInvalidEntry, err)
	}
	return gaps, nil
}

func (d *SafeDB) commitWithGaps(batch *pebble.Batch, gaps Gaps) error {
	value, err := json.Marshal(gaps)
	if err != nil {
		return err
	}
	if err := batch.Set(gapsKey, value, nil); err != nil {
		return err
	}
	return batch.Commit(d.writeOpts)
}

// Extent says which blocks a database knows.
type Extent struct {
	// Gaps include the blocks before the history begins.
	Gaps Gaps
	// Next is the first block after all records and gaps.
	Next uint64
	// Resumed says that derivation has begun since the database was opened. Until then, a gap at its end is not noticed.
	Resumed bool
}

// Extent returns the database's.
func (d *SafeDB) Extent() (Extent, error) {
	d.m.RLock()
	defer d.m.RUnlock()
	return d.extent()
}

func (d *SafeDB) extent() (Extent, error) {
	if d.closed {
		return Extent{}, ErrClosed
	}
	gaps, err := d.storedGaps()
	if err != nil {
		return Extent{}, err
	}
	e := Extent{Gaps: gaps, Resumed: d.resumed}
	if len(gaps) > 0 {
		e.Next = gaps[len(gaps)-1].To + 1
	}
	iter, err := d.db.NewIter(safeByL1BlockNumKey.IterRange())
	if err != nil {
		return Extent{}, err
	}
	defer iter.Close()
	if !iter.First() {
		return e, iter.Error()
	}
	_, first, firstErr := decodeEntry(iter)
	iter.Last()
	_, last, lastErr := decodeEntry(iter)
	if _, marked := gaps.around(0); !marked && first.Number > 0 { // upstream has begun this database
		e.Gaps = append(Gaps{{0, first.Number - 1}}, gaps.Without(0, first.Number-1)...)
	}
	e.Next = max(e.Next, last.Number+1)
	return e, errors.Join(firstErr, lastErr)
}

// Resume is called after SafeHeadReset, with the block after which derivation goes on.
func (d *SafeDB) Resume(safe uint64) error {
	d.m.Lock()
	defer d.m.Unlock()
	e, err := d.extent()
	if err != nil {
		return err
	}
	batch := d.db.NewBatch()
	defer batch.Close()
	next, err := d.cutToKnown(batch, e.Gaps)
	if err != nil {
		return err
	}
	gaps := e.Gaps.Without(next, math.MaxUint64)
	if next <= safe {
		gaps = append(gaps, Gap{next, safe})
	}
	if !batch.Empty() || !slices.Equal(gaps, e.Gaps) {
		err = d.commitWithGaps(batch, gaps)
	}
	d.resumed = err == nil
	return err
}

// cutToKnown deletes the record that SafeHeadReset makes up for a block in a gap. It returns the block after the last true one.
func (d *SafeDB) cutToKnown(batch *pebble.Batch, gaps Gaps) (next uint64, err error) {
	iter, err := d.db.NewIter(safeByL1BlockNumKey.IterRange())
	if err != nil {
		return 0, err
	}
	defer iter.Close()
	for iter.Last(); iter.Valid(); iter.Prev() {
		l1, head, err := decodeEntry(iter)
		if err != nil {
			return 0, err
		}
		_, madeUp := gaps.around(head.Number)
		if isGenesis := l1.Number == 0; isGenesis || !madeUp {
			return head.Number + 1, nil
		}
		if err := batch.Delete(iter.Key(), nil); err != nil {
			return 0, err
		}
	}
	return 0, iter.Error()
}

// Forget turns the blocks of a record whose L1 block is orphaned into a gap. It does nothing if derivation has replaced the record meanwhile.
func (d *SafeDB) Forget(orphan Record) error {
	d.m.Lock()
	defer d.m.Unlock()
	e, err := d.extent()
	if err != nil {
		return err
	}
	upToIt, err := d.records(0, orphan.L1Block.Number+1)
	if err != nil || !slices.Contains(upToIt, orphan) {
		return err
	}
	// The record before it may have a higher safe head: L1's new blocks can have later batches at lower heights.
	lost := Gap{To: orphan.SafeHead.Number}
	for _, r := range upToIt {
		if r.SafeHead.Number < lost.To {
			lost.From = max(lost.From, r.SafeHead.Number+1)
		}
	}
	gaps := append(e.Gaps.Without(lost.From, lost.To), lost)
	slices.SortFunc(gaps, func(a, b Gap) int { return cmp.Compare(a.From, b.From) })
	batch := d.db.NewBatch()
	defer batch.Close()
	if err := batch.Delete(safeByL1BlockNumKey.Of(orphan.L1Block.Number), nil); err != nil {
		return err
	}
	return d.commitWithGaps(batch, gaps)
}
