package l1

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	lru "github.com/hashicorp/golang-lru/v2"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Receipts gives an attributes builder the receipts of L1's blocks. They may take longer than a slot can
// wait: the next slots have them then.
type Receipts struct {
	derive.L1ReceiptsFetcher
	ctx       context.Context // of the driver
	watch     *Watch
	blockTime uint64
	infos     *lru.Cache[common.Hash, eth.BlockInfo] // of origins: each is asked for in several slots

	mu      sync.Mutex
	fetches map[common.Hash]*fetch // of the newest blocks
}

type fetch struct {
	done     chan struct{}
	info     eth.BlockInfo
	receipts optypes.Receipts
	err      error
}

const (
	// fetchTime is upstream's bound for preparing payload attributes.
	fetchTime = 20 * time.Second
	// maxFetches is of how many blocks receipts are remembered.
	maxFetches = 4
	// rememberedInfos is of how many origins headers are remembered.
	rememberedInfos = 64
)

// NewReceipts makes them from a driver's source, for a chain with the given block time. ctx is the driver's.
func NewReceipts(ctx context.Context, source derive.L1ReceiptsFetcher, w *Watch, blockTime uint64) *Receipts {
	return &Receipts{
		L1ReceiptsFetcher: source, ctx: ctx, watch: w, blockTime: blockTime,
		infos: newCache[common.Hash, eth.BlockInfo](rememberedInfos), fetches: map[common.Hash]*fetch{},
	}
}

// InfoByHash implements derive.L1ReceiptsFetcher.
func (r *Receipts) InfoByHash(ctx context.Context, hash common.Hash) (eth.BlockInfo, error) {
	if info, ok := r.infos.Get(hash); ok {
		return info, nil
	}
	info, err := Ask(ctx, r.watch, r.blockTime, func(ctx context.Context) (eth.BlockInfo, error) {
		return r.L1ReceiptsFetcher.InfoByHash(ctx, hash)
	})
	if err == nil {
		r.infos.Add(hash, info)
	}
	return info, err
}

// FetchReceipts implements derive.L1ReceiptsFetcher.
func (r *Receipts) FetchReceipts(ctx context.Context, hash common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	f, limit := r.fetch(hash)
	timer := r.watch.clock.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-f.done:
		if f.err == nil {
			r.infos.Add(hash, f.info)
		}
		return f.info, f.receipts, f.err
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	case <-timer.Ch():
		r.watch.askAgain()
		return nil, nil, fmt.Errorf("%w: the receipts of block %s are not there yet", ErrSilent, hash)
	}
}

// fetch is the one that gets a block's receipts, and how long to wait for it.
func (r *Receipts) fetch(hash common.Hash) (f *fetch, limit time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f = r.fetches[hash]; f != nil {
		return f, silentTime // an earlier slot has waited for it
	}
	if len(r.fetches) >= maxFetches {
		clear(r.fetches) // those under way end by themselves
	}
	f = &fetch{done: make(chan struct{})}
	r.fetches[hash] = f
	go func() {
		defer close(f.done)
		ctx, cancel := context.WithTimeout(r.ctx, fetchTime)
		defer cancel()
		f.info, f.receipts, f.err = r.L1ReceiptsFetcher.FetchReceipts(ctx, hash)
		if f.err != nil { // the next call tries again
			// Also "not found": a node that is behind says that of a block whose header is known.
			f.err = fmt.Errorf("%w: %w", ErrSilent, f.err)
			r.mu.Lock()
			if r.fetches[hash] == f {
				delete(r.fetches, hash)
			}
			r.mu.Unlock()
		}
	}()
	return f, answerTime(r.blockTime)
}
