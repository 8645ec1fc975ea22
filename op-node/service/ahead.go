package service

import (
	"context"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// aheadReader is an engine that reads the chain's state from a client, which takes time in a slot.
type aheadReader interface {
	ReadAhead(ctx context.Context, txs []*types.Transaction)
}

// ahead has such engines read what the transactions of waiting bundles will need.
type ahead struct {
	bundles chan common.Hash // that have arrived

	mu      sync.Mutex
	readers map[sequence.ChainID]aheadReader
}

// maxAhead is how many bundles wait for this at most. The others are read when they run.
const maxAhead = 1024

func newAhead() *ahead {
	return &ahead{bundles: make(chan common.Hash, maxAhead), readers: map[sequence.ChainID]aheadReader{}}
}

func (a *ahead) add(chain sequence.ChainID, r aheadReader) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.readers[chain] = r
}

func (a *ahead) reader(chain sequence.ChainID) aheadReader {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.readers[chain]
}

// arrived is for bundlepool.Config.Arrived.
func (a *ahead) arrived(bundle common.Hash) {
	select {
	case a.bundles <- bundle:
	default:
	}
}

// bundleFinder is the part of bundlepool.Pool that finds a bundle by its hash.
type bundleFinder interface {
	Get(common.Hash) (*bundlepool.Entry, bool)
}

// run reads until ctx ends.
func (a *ahead) run(ctx context.Context, pool bundleFinder) {
	for {
		select {
		case hash := <-a.bundles:
			if e, ok := pool.Get(hash); ok {
				a.read(ctx, e)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (a *ahead) read(ctx context.Context, e *bundlepool.Entry) {
	var wg sync.WaitGroup
	for _, chain := range e.Bundle.Chains() {
		r := a.reader(chain)
		if r == nil {
			continue
		}
		var txs []*types.Transaction
		for i, tx := range e.Transactions {
			if tx != nil && e.Bundle.Items[i].Chain == chain {
				txs = append(txs, tx)
			}
		}
		wg.Go(func() { r.ReadAhead(ctx, txs) })
	}
	wg.Wait()
}
