package sequencer

import (
	"context"
	"fmt"
	"math/big"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup/confdepth"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/testutils"
)

// l1Chain is L1: a block every 6 s, orphaned ones still found by hash.
type l1Chain struct {
	mu     sync.Mutex
	start  uint64 // time of the first block
	blocks []*testutils.MockBlockInfo
	byHash map[common.Hash]*testutils.MockBlockInfo
	branch int
	times  func(number uint64) uint64 // nil: a block every 6 s
}

func newL1Chain(start uint64) *l1Chain {
	return &l1Chain{start: start, byHash: map[common.Hash]*testutils.MockBlockInfo{}}
}

func (l *l1Chain) time(number uint64) uint64 {
	if l.times != nil {
		return l.times(number)
	}
	return l.start + (number-l1Start)*l1BlockTime
}

// at is the canonical block at a height, whether it is time for it or not.
func (l *l1Chain) at(number uint64) *testutils.MockBlockInfo {
	l.mu.Lock()
	defer l.mu.Unlock()
	for uint64(len(l.blocks)) <= number-l1Start {
		n := l1Start + uint64(len(l.blocks))
		b := &testutils.MockBlockInfo{
			InfoNum: n, InfoTime: l.time(n), InfoBaseFee: big.NewInt(7), InfoBlobBaseFee: big.NewInt(1), InfoGasLimit: 30_000_000,
			InfoHash: crypto.Keccak256Hash(fmt.Appendf(nil, "L1 block %d of branch %d", n, l.branch)), InfoParentBeaconRoot: &common.Hash{3},
		}
		if n > l1Start {
			b.InfoParentHash = l.blocks[len(l.blocks)-1].InfoHash
		}
		l.blocks = append(l.blocks, b)
		l.byHash[b.InfoHash] = b
	}
	return l.blocks[number-l1Start]
}

// reorg replaces the blocks from a height on.
func (l *l1Chain) reorg(from uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.branch++
	l.blocks = l.blocks[:min(from-l1Start, uint64(len(l.blocks)))]
}

// canonical says whether a block is in L1.
func (l *l1Chain) canonical(id eth.BlockID) bool { return l.at(id.Number).InfoHash == id.Hash }

// l1View is L1 as one virtual node sees it.
type l1View struct {
	l1 *l1Chain
	// The node waits for so many confirmations of an origin. It asks for the head once in poll, at an offset.
	confirmations uint64
	poll, offset  time.Duration

	mu    sync.Mutex
	lag   time.Duration // blocks are seen so long after their time
	ahead time.Duration // or before it
	err   error         // of every call
	// silent: calls get no answer until it is closed.
	silent chan struct{}
	// last is the block that it falls silent after, for as long as then says.
	last uint64
	then chan struct{}
}

func (v *l1View) set(f func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f()
}

// head is the newest block seen.
func (v *l1View) head() uint64 { return v.headAt(time.Now()) }

// polledHead is the head that the driver has heard of.
func (v *l1View) polledHead() eth.L1BlockRef {
	asked := time.Now().Add(-v.offset).Truncate(v.poll).Add(v.offset)
	return v.l1.at(v.headAt(asked)).BlockRef()
}

func (v *l1View) headAt(now time.Time) uint64 {
	v.mu.Lock()
	at := now.Add(v.ahead - v.lag)
	v.mu.Unlock()
	n := uint64(l1Start)
	for !time.Unix(int64(v.l1.at(n+1).InfoTime), 0).After(at) {
		n++
	}
	return n
}

func (v *l1View) failing(ctx context.Context) error {
	v.mu.Lock()
	err, silent := v.err, v.silent
	v.mu.Unlock()
	if silent == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // as upstream's client
	defer cancel()
	select {
	case <-silent:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (v *l1View) L1BlockRefByLabel(ctx context.Context, _ eth.BlockLabel) (eth.L1BlockRef, error) {
	return v.l1.at(v.head()).BlockRef(), v.failing(ctx)
}

func (v *l1View) L1BlockRefByNumber(ctx context.Context, number uint64) (eth.L1BlockRef, error) {
	if err := v.failing(ctx); err != nil {
		return eth.L1BlockRef{}, err
	}
	if number > v.head() {
		return eth.L1BlockRef{}, ethereum.NotFound
	}
	v.set(func() {
		if number == v.last {
			v.silent = v.then
		}
	})
	return v.l1.at(number).BlockRef(), nil
}

func (v *l1View) InfoByHash(ctx context.Context, hash common.Hash) (eth.BlockInfo, error) {
	if err := v.failing(ctx); err != nil {
		return nil, err
	}
	v.l1.mu.Lock()
	defer v.l1.mu.Unlock()
	if b := v.l1.byHash[hash]; b != nil {
		return b, nil
	}
	return nil, ethereum.NotFound
}

func (v *l1View) L1BlockRefByHash(ctx context.Context, hash common.Hash) (eth.L1BlockRef, error) {
	b, err := v.InfoByHash(ctx, hash)
	if err != nil {
		return eth.L1BlockRef{}, err
	}
	return eth.InfoToL1BlockRef(b), nil
}

// confirmed is the view without the blocks that lack confirmations.
func (v *l1View) confirmed() sequencing.L1Blocks {
	return confdepth.NewConfDepth(v.confirmations, v.polledHead, withoutTransactions{l1View: v})
}

type withoutTransactions struct {
	*l1View
	derive.L1TransactionFetcher
}

func (v *l1View) FetchReceipts(ctx context.Context, hash common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	b, err := v.InfoByHash(ctx, hash)
	return b, nil, err
}
