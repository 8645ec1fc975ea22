package safeheads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/log"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/retry"
)

// parallel is how many blocks are searched for replacements at a time.
const parallel = 16

// attempts is how often a step is tried, which takes about a minute.
const attempts = 10

// Headers has the canonical blocks of L1 or of a chain. It returns ethereum.NotFound for those beyond its head.
type Headers interface {
	InfoByNumber(ctx context.Context, number uint64) (eth.BlockInfo, error)
}

// Blocks is a chain's execution client.
type Blocks interface {
	Headers
	L2BlockRefByNumber(ctx context.Context, number uint64) (eth.L2BlockRef, error)
}

// Reader reads one chain's history from other nodes.
type Reader struct {
	Log    log.Logger
	Rollup *rollup.Config
	L1     Headers
	L2     Blocks
	Dir    Dir
	// Since is the timestamp before which blocks are not needed.
	Since uint64
}

// Read leaves the source's newest stretch without a gap for the node to import. Until the node has done so, another call
// with the same source reads only what is missing.
func (r *Reader) Read(ctx context.Context, from *Source) error {
	file := r.Dir.file(from.name)
	earlier, err := loadStretch(file)
	if err != nil {
		return err
	}
	newest, err := r.newest(ctx, from)
	onlyGenesis := err == nil && newest.SafeHead == r.Rollup.Genesis.L2
	if (onlyGenesis || errors.Is(err, errEnd)) && from.isLightCL(ctx) {
		return errLightCL
	}
	if errors.Is(err, errEnd) {
		return errors.New("it has no safe head that L1 and this node's client have: expected a synced node of the same chain that is no Light CL, and a synced client")
	}
	if err != nil {
		return err
	}
	w := &walk{Reader: r, from: from, records: []safedb.Record{newest}, replaced: map[uint64]eth.OutputV0{}}
	if err := w.run(ctx, earlier); errors.Is(err, errEnd) {
		r.Log.Warn("The source has no older safe heads", "block", w.oldest().SafeHead.Number, "reason", err)
	} else if err != nil {
		return err
	}
	if from.original == nil && r.Rollup.IsInterop(r.timeOf(newest)) {
		r.Log.Warn("The source does not know which blocks were replaced for invalid messages: if any were, read from an op-supernode too")
	}
	slices.Reverse(w.records)
	if err := (stretch{Records: w.records, Replaced: w.replaced}).save(file); err != nil {
		return err
	}
	r.Log.Info("Safe heads are read", "from", w.records[0].SafeHead.Number, "to", newest.SafeHead.Number, "replaced", len(w.replaced))
	return nil
}

func (r *Reader) timeOf(record safedb.Record) uint64 {
	return r.Rollup.TimestampForBlock(record.SafeHead.Number)
}

// newest skips records that were reorganised after the source had stopped, or that this node's clients do not have yet.
func (r *Reader) newest(ctx context.Context, from *Source) (safedb.Record, error) {
	for below := from.newest + 1; ; {
		record, err := from.before(ctx, below)
		if err != nil {
			return record, err
		}
		if ok, err := r.canonical(ctx, record); ok || err != nil {
			return record, err
		}
		below = record.L1Block.Number
	}
}

// before returns the last record below an L1 block.
func (s *Source) before(ctx context.Context, l1 uint64) (safedb.Record, error) {
	if l1 == 0 {
		return safedb.Record{}, errEnd
	}
	record, err := s.recordAt(ctx, l1-1)
	if err == nil && record.L1Block.Number >= l1 {
		return record, fmt.Errorf("asked for L1 block %d, it answers with block %d: read from another node", l1-1, record.L1Block.Number)
	}
	return record, err
}

func (r *Reader) canonical(ctx context.Context, record safedb.Record) (bool, error) {
	onL1, err := has(ctx, r.L1, record.L1Block)
	if err != nil {
		return false, fmt.Errorf("L1: %w", err)
	}
	onL2, err := has(ctx, r.L2, record.SafeHead)
	if err != nil {
		return false, fmt.Errorf("this node's client: %w", err)
	}
	return onL1 && onL2, nil
}

func has(ctx context.Context, chain Headers, block eth.BlockID) (bool, error) {
	header, err := chain.InfoByNumber(ctx, block.Number)
	if errors.Is(err, ethereum.NotFound) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("block %d: %w", block.Number, err)
	}
	return header.Hash() == block.Hash, nil
}

// walk goes back through a source, a record at a time.
type walk struct {
	*Reader
	from    *Source
	records []safedb.Record // the newest first

	mu       sync.Mutex
	replaced map[uint64]eth.OutputV0
}

func (w *walk) oldest() safedb.Record { return w.records[len(w.records)-1] }

func (w *walk) run(ctx context.Context, earlier stretch) error {
	progress := rate.Sometimes{Interval: 10 * time.Second}
	for {
		w.skip(earlier)
		if w.timeOf(w.oldest()) <= max(w.Since, w.Rollup.Genesis.L2Time) {
			return nil
		}
		progress.Do(func() { w.Log.Info("Reading safe heads", "block", w.oldest().SafeHead.Number) })
		if err := w.stepPatiently(ctx); err != nil {
			return err
		}
	}
}

// skip takes over what an earlier call has read, if the walk has arrived there.
func (w *walk) skip(earlier stretch) {
	at := w.oldest()
	i := slices.Index(earlier.Records, at)
	if i < 0 {
		return
	}
	for _, record := range slices.Backward(earlier.Records[:i]) {
		w.records = append(w.records, record)
	}
	for block, original := range earlier.Replaced {
		if block <= at.SafeHead.Number {
			w.replaced[block] = original
		}
	}
}

// stepPatiently keeps one refused request from undoing an hour's reading.
func (w *walk) stepPatiently(ctx context.Context) error {
	var end error
	err := retry.Do0(ctx, attempts, retry.Exponential(), func() error {
		err := w.step(ctx)
		if errors.Is(err, errEnd) {
			end = err
			return nil
		}
		if err != nil {
			w.Log.Warn("Reading safe heads has failed", "block", w.oldest().SafeHead.Number, "err", err)
		}
		return err
	})
	return errors.Join(end, err)
}

// step adds the record before the oldest.
func (w *walk) step(ctx context.Context) error {
	later := w.oldest()
	record, err := w.from.before(ctx, later.L1Block.Number)
	if err != nil {
		return err
	}
	canonical, err := w.canonical(ctx, record)
	if err != nil {
		return err
	}
	if !canonical || record.SafeHead.Number > later.SafeHead.Number {
		return fmt.Errorf("%w: its record of L1 block %d does not fit L1 or the chain", errEnd, record.L1Block.Number)
	}
	if err := w.checkWindow(ctx, record, later); err != nil {
		return err
	}
	if err := w.findReplaced(ctx, record.SafeHead.Number+1, later.SafeHead.Number); err != nil {
		return err
	}
	w.records = append(w.records, record)
	return nil
}

// checkWindow finds a long gap that the source has not noticed: every block is safe by the end of its sequencing window.
func (w *walk) checkWindow(ctx context.Context, record, later safedb.Record) error {
	if w.Rollup.AltDAEnabled() || record.SafeHead == later.SafeHead { // a challenge of data can take longer
		return nil
	}
	next, err := w.L2.L2BlockRefByNumber(ctx, record.SafeHead.Number+1)
	if err != nil {
		return fmt.Errorf("this node's client: block %d: %w", record.SafeHead.Number+1, err)
	}
	if later.L1Block.Number > next.L1Origin.Number+w.Rollup.SeqWindowSize+1 {
		return fmt.Errorf("%w: it has a gap after block %d", errEnd, record.SafeHead.Number)
	}
	return nil
}

// findReplaced asks for each block that may be a replacement, as no node lists them.
func (w *walk) findReplaced(ctx context.Context, from, to uint64) error {
	if w.from.original == nil {
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for block := from; block <= to; block++ {
		if !w.Rollup.IsInterop(w.Rollup.TimestampForBlock(block)) {
			continue
		}
		group.Go(func() error {
			if err := w.noteIfReplaced(ctx, block); err != nil {
				return fmt.Errorf("block %d: %w", block, err)
			}
			return nil
		})
	}
	return group.Wait()
}

func (w *walk) noteIfReplaced(ctx context.Context, block uint64) error {
	header, err := w.L2.InfoByNumber(ctx, block)
	if err != nil {
		return err
	}
	if footprint := header.BlobGasUsed(); footprint != nil && *footprint > 0 {
		return nil // a replacement has only deposits, which have no data footprint
	}
	original, err := w.from.original(ctx, block)
	if err != nil {
		return err
	}
	if original != nil && original.BlockHash != header.Hash() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.replaced[block] = *original
	}
	return nil
}
