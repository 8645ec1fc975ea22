package stock

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
)

// No single source tells everything about a client's pool, so the mirror follows three:
//
//   - News with whole transactions are the fastest, but op-reth sends none for a transaction that had to wait for a nonce or
//     a lower base fee.
//   - News with hashes cover those. Clients drop both kinds in a burst, and neither tells of evictions.
//   - The pool's content is complete, but expensive. It is read when the client counts another number of transactions.
const (
	askAgain  = 500 * time.Millisecond // between two comparisons with the client's pool
	copyEvery = 30 * time.Second       // the content is read at least this often: a loss and an eviction cancel out in the count
	copyRest  = 10                     // after reading the content, rest this many times as long: under load the counts rarely agree
	bodyWait  = 20 * time.Millisecond  // for the transaction of an announced hash, before asking for it
	maxNews   = 10_000                 // that are buffered
)

// openPool makes the pool that the miner fills blocks from.
func (e *Engine) openPool() (err error) {
	e.mirror = newMirror(types.LatestSignerForChainID(e.config.ChainID), e)
	e.pool, err = txpool.New(0, e.chain, []txpool.SubPool{e.mirror}, nil)
	return err
}

// watchPool keeps the mirror up to date, until ctx ends.
func (e *Engine) watchPool(ctx context.Context) {
	e.done.Go(func() { e.watchRoots(ctx) })
	for ctx.Err() == nil {
		err := e.followNews(ctx)
		e.log.Trace("The client does not tell of new transactions", "err", err) // over HTTP it never does
		e.copyPool(ctx)
		sleep(ctx, askAgain)
	}
}

// followNews follows the client's pool for as long as the subscriptions last.
func (e *Engine) followNews(ctx context.Context) error {
	bodies := make(chan told, maxNews)
	ofBodies, err := e.public.EthSubscribe(ctx, bodies, "newPendingTransactions", true)
	if err != nil {
		return err
	}
	defer ofBodies.Unsubscribe()
	hashes := make(chan common.Hash, maxNews)
	ofHashes, err := e.public.EthSubscribe(ctx, hashes, "newPendingTransactions")
	if err != nil {
		return err
	}
	defer ofHashes.Unsubscribe()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	e.done.Go(func() { e.fetchAnnounced(ctx, hashes) })
	e.done.Go(func() { e.comparePool(ctx) })
	for {
		select {
		case first := <-bodies:
			var txs []*types.Transaction
			for _, tx := range withBuffered(first, bodies) {
				txs = append(txs, tx.Transaction)
			}
			e.addNews(txs, e.mirror.mark())
		case err := <-ofBodies.Err():
			return err
		case err := <-ofHashes.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (e *Engine) addNews(txs []*types.Transaction, mark uint64) {
	e.unread.add(txs) // first, so that a fill that meets them knows of them all
	e.mirror.put(txs, mark)
}

// withBuffered returns a value with those that have come after it.
func withBuffered[T any](first T, more chan T) []T {
	out := []T{first}
	for range len(more) {
		out = append(out, <-more)
	}
	return out
}

// fetchAnnounced asks for the transactions of which only the hash has come, until ctx ends.
func (e *Engine) fetchAnnounced(ctx context.Context, hashes chan common.Hash) {
	for {
		select {
		case first := <-hashes:
			announced := withBuffered(first, hashes)
			sleep(ctx, bodyWait)
			for part := range slices.Chunk(slices.DeleteFunc(announced, func(h common.Hash) bool { return !e.mirror.wants(h) }), maxBatch) {
				e.fetchPooled(ctx, part)
			}
		case <-ctx.Done():
			return
		}
	}
}

// fetchPooled adds those of the transactions that are still in the client's pool. comparePool finds what fails here.
func (e *Engine) fetchPooled(ctx context.Context, hashes []common.Hash) {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	found := make([]listed, len(hashes))
	calls := make([]rpc.BatchElem, len(hashes))
	for i, hash := range hashes {
		calls[i] = rpc.BatchElem{Method: "eth_getTransactionByHash", Args: []any{hash}, Result: &found[i]}
	}
	mark := e.mirror.mark()
	if err := e.public.BatchCallContext(ctx, calls); err != nil {
		e.log.Debug("Announced transactions cannot be read", "err", err)
		return
	}
	e.addNews(e.decodeNew(found), mark)
}

// comparePool repairs what the news have missed, until ctx ends.
func (e *Engine) comparePool(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		cost := e.copyPool(ctx)
		sleep(ctx, min(max(copyRest*cost, askAgain), copyEvery))
		for time.Since(began) < copyEvery && e.sameCount(ctx) {
			sleep(ctx, askAgain)
		}
	}
}

// sameCount says whether the client has as many executable transactions as the mirror.
func (e *Engine) sameCount(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	var status struct{ Pending hexutil.Uint }
	err := e.public.CallContext(ctx, &status, "txpool_status")
	here, _ := e.mirror.Stats()
	return err == nil && int(status.Pending) == here
}

// copyPool makes the mirror equal to the client's pool. It returns how long the content took to come, 0 if it did not.
func (e *Engine) copyPool(ctx context.Context) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, copyEvery)
	defer cancel()
	var content struct{ Pending map[string]map[string]listed }
	mark := e.mirror.mark()
	began := time.Now()
	if err := e.public.CallContext(ctx, &content, "txpool_content"); err != nil {
		e.log.Debug("The client's pool cannot be read", "err", err)
		return 0
	}
	cost := time.Since(began)
	var all []listed
	hashes := map[common.Hash]bool{}
	for _, ofSender := range content.Pending {
		for _, l := range ofSender {
			all = append(all, l)
			hashes[l.hash] = true
		}
	}
	e.mirror.keepOnly(hashes, mark)
	if txs := e.decodeNew(all); len(txs) > 0 {
		e.ReadAhead(ctx, txs) // here, where no fill waits for it: there may be a whole pool of them
		e.mirror.put(txs, mark)
	}
	return cost
}

// listed is a transaction in an answer of the client. It is decoded only if it is new.
type listed struct {
	hash   common.Hash
	pooled bool // it exists, and is in no block
	text   []byte
}

func (l *listed) UnmarshalJSON(text []byte) error {
	var tx *struct {
		Hash        common.Hash
		BlockNumber *hexutil.Big
	}
	if err := json.Unmarshal(text, &tx); err != nil || tx == nil {
		return err
	}
	*l = listed{hash: tx.Hash, pooled: tx.BlockNumber == nil, text: slices.Clone(text)}
	return nil
}

// decodeNew returns the listed transactions that the mirror wants.
func (e *Engine) decodeNew(all []listed) (txs []*types.Transaction) {
	for _, l := range all {
		if !l.pooled || !e.mirror.wants(l.hash) {
			continue
		}
		var tx told
		if err := tx.UnmarshalJSON(l.text); err != nil {
			e.log.Debug("A transaction of the client's pool cannot be decoded", "tx", l.hash, "err", err)
			continue
		}
		txs = append(txs, tx.Transaction)
	}
	return txs
}

func (e *Engine) knownNonce(head *types.Header, account common.Address) (uint64, bool) {
	l := e.states.layer(head.Root)
	if l == nil {
		return 0, false
	}
	a, ok, _, _ := find(l, account, accountsOf)
	if a == nil {
		return 0, ok
	}
	return a.Nonce, true
}

func (e *Engine) learnNonces(txs []*types.Transaction) {
	if len(txs) > 0 {
		e.readSenders(context.Background(), txs)
	}
}

// Pooled says whether the copy of the pool has a transaction that a block can take.
func (e *Engine) Pooled(tx common.Hash) bool { return e.pool.Status(tx) == txpool.TxStatusPending }

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
