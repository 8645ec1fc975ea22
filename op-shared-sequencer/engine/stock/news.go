package stock

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
)

// News of the client's pool are polled from two filters: one with whole transactions, and one with hashes, because op-reth
// gives no more of a transaction that had to wait for a nonce or a lower base fee. Subscriptions would cost a message and a
// wake-up of both processes for each transaction, which is more than running it. A fill asks for the news and waits
// briefly for them, so no transaction waits for the next regular poll. An idle chain is not polled: see idle.go.
const (
	pollQuiet = 600 * time.Millisecond
	// pollBusy holds for busyFor after news that are worth reading ahead. op-reth buffers 1,024 transactions.
	pollBusy = 200 * time.Millisecond
	busyFor  = 5 * time.Second
	newsWait = 50 * time.Millisecond // for a poll, by somebody who needs its result
)

type news struct {
	wanted     chan chan struct{} // each is closed after a poll that began later
	incomplete chan struct{}      // full if the mirror needs the pool's content

	idle atomic.Bool // the pool is empty, and a subscription will tell of its first transaction

	// inserted are the transactions of the newest block. The client's pool drops them when that becomes its head, and the
	// mirror only when the next block is opened.
	inserted atomic.Pointer[types.Transactions]

	// Only watchNews uses these.
	filters    filters
	stragglers stragglers
	differs    time.Time // since when the counts differ; zero if they do not
}

func newNews() *news {
	return &news{wanted: make(chan chan struct{}), incomplete: make(chan struct{}, 1), stragglers: newStragglers()}
}

// await has the client polled, and waits for that for a while.
func (n *news) await(ctx context.Context, most time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	done := make(chan struct{})
	select {
	case n.wanted <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func (n *news) needContent() { nudge(n.incomplete) }

// watchNews polls until ctx ends.
func (e *Engine) watchNews(ctx context.Context, public string) {
	var busy time.Time
	bell := &doorbell{addr: public, quiet: time.Now()}
	defer bell.remove()
	for pause := time.Duration(0); ; {
		done := make(chan struct{})
		select {
		case done = <-e.news.wanted:
		case <-time.After(pause):
		case <-bell.rung:
			bell.remove()
		case <-ctx.Done():
			return
		}
		e.news.idle.Store(false)
		txs, err := e.poll(ctx)
		close(done)
		if err != nil {
			e.log.Trace("The client does not tell of new transactions", "err", err)
			e.news.needContent()
		}
		if mostReads(txs) >= manyValues {
			busy = time.Now()
		}
		if pause = pollQuiet; time.Since(busy) < busyFor {
			pause = pollBusy
		}
		e.unread.wakeIfDue()
		pending, _ := e.mirror.Stats()
		noNews := err == nil && len(txs) == 0
		mirrorIsEmpty := pending == 0 && e.news.differs.IsZero()
		if bell.watches(ctx, noNews && mirrorIsEmpty) {
			e.news.idle.Store(true)
			pause = copyEvery // keeps the filters from expiring
		}
	}
}

// poll adds the client's new transactions to the mirror, and returns them.
func (e *Engine) poll(ctx context.Context) ([]*types.Transaction, error) {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	var (
		status          struct{ Pending hexutil.Uint }
		hashes, lasting []common.Hash
		bodies          []told
		old             = e.news.filters
		next            filters
	)
	// op-reth answers a filter only once in a block, so each is used once. The next ones begin before these end.
	calls := append([]rpc.BatchElem{{Method: "txpool_status", Result: &status}, e.news.stragglers.call(&lasting)}, next.install()...)
	if old.installed() {
		calls = append(calls,
			rpc.BatchElem{Method: "eth_getFilterChanges", Args: []any{old.hashes}, Result: &hashes},
			rpc.BatchElem{Method: "eth_getFilterChanges", Args: []any{old.bodies}, Result: &bodies})
		calls = append(calls, old.uninstall()...)
	}
	err := e.public.BatchCallContext(ctx, calls)
	e.news.filters = next
	if err != nil {
		return nil, err
	}
	hashes = append(hashes, e.news.stragglers.missed(calls[1], lasting, hashes)...)
	if !old.installed() {
		return nil, errors.New("there were no filters yet")
	}
	if err := errors.Join(calls[4].Error, calls[5].Error); err != nil { // as after a restart
		return nil, err
	}
	least, _ := e.mirror.Stats()
	if mined := e.news.inserted.Load(); mined != nil {
		least -= e.mirror.count(*mined)
	}
	txs := make([]*types.Transaction, len(bodies))
	for i, b := range bodies {
		txs[i] = b.Transaction
	}
	e.addNews(txs)
	for part := range slices.Chunk(slices.DeleteFunc(hashes, func(h common.Hash) bool { return !e.mirror.wants(h) }), maxBatch) {
		e.fetchPooled(ctx, part)
	}
	most, _ := e.mirror.Stats()
	e.news.compare(calls[0].Error == nil && least <= int(status.Pending) && int(status.Pending) <= most)
	return txs, nil
}

// filters are the IDs of a pair. Clients remove those that nobody polls.
type filters struct{ hashes, bodies string }

func (f *filters) installed() bool { return f.hashes != "" && f.bodies != "" }

func (f *filters) install() []rpc.BatchElem {
	return []rpc.BatchElem{
		{Method: "eth_newPendingTransactionFilter", Result: &f.hashes},
		{Method: "eth_newPendingTransactionFilter", Args: []any{true}, Result: &f.bodies},
	}
}

func (f *filters) uninstall() []rpc.BatchElem {
	return []rpc.BatchElem{
		{Method: "eth_uninstallFilter", Args: []any{f.hashes}, Result: new(bool)},
		{Method: "eth_uninstallFilter", Args: []any{f.bodies}, Result: new(bool)},
	}
}

// compare asks for the content if the counts keep differing. They do for a moment if the mirror follows a block before
// the client's pool.
func (n *news) compare(agree bool) {
	switch {
	case agree:
		n.differs = time.Time{}
	case n.differs.IsZero():
		n.differs = time.Now()
	case time.Since(n.differs) >= askAgain:
		n.differs = time.Time{}
		n.needContent()
	}
}

func (e *Engine) addNews(txs []*types.Transaction) {
	e.unread.add(txs) // first, so that a fill that meets them knows of them all
	e.mirror.put(txs, e.mirror.mark())
}

// fetchPooled adds those of the transactions that are still in the client's pool. The counts show what fails here.
func (e *Engine) fetchPooled(ctx context.Context, hashes []common.Hash) {
	found := make([]listed, len(hashes))
	calls := make([]rpc.BatchElem, len(hashes))
	for i, hash := range hashes {
		calls[i] = rpc.BatchElem{Method: "eth_getTransactionByHash", Args: []any{hash}, Result: &found[i]}
	}
	if err := e.public.BatchCallContext(ctx, calls); err != nil {
		e.log.Debug("Announced transactions cannot be read", "err", err)
		return
	}
	e.addNews(e.decodeNew(found))
}
