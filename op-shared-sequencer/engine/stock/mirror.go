package stock

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	bundlemark "github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
)

// mirror has the executable transactions of the client's pool, as a txpool.SubPool for op-geth's miner. It has no rules
// for admission, replacement or eviction: the client has applied its own, and a second set would lose transactions
// wherever the two differ, or look at different heads.
type mirror struct {
	// SubPool is nil. The methods that are left to it serve a node's RPC and peers, which this pool does not have.
	txpool.SubPool
	signer types.Signer
	nonces nonces
	marks  atomic.Uint64
	reset  chan struct{} // full after a Reset

	learning atomic.Bool // the client is being asked for nonces

	mu       sync.RWMutex
	head     *types.Header
	byHash   map[common.Hash]*mirrored
	bySender map[common.Address]map[uint64]*mirrored // by nonce
	held     map[*mirrored]bool                      // those that the client does not have
}

// nonces are those of the chain's accounts.
type nonces interface {
	// knownNonce returns an account's nonce after a block, if the client need not be asked for it.
	knownNonce(head *types.Header, account common.Address) (nonce uint64, ok bool)
	// learnNonces asks the client for the nonces of the transactions' senders.
	learnNonces(txs []*types.Transaction)
}

// mirrored is a transaction in the mirror.
type mirrored struct {
	tx   *types.Transaction
	from common.Address
	mark uint64
	held *held // nil: it is the client's

	bundled bool                           // it is marked for a bundle, and runs only there. The client does not know that rule
	offer   func() *txpool.LazyTransaction // made once: every fill goes through all that wait
}

// retryRejected is how long a transaction that a fill has rejected stays out of blocks. Its sender cannot send it again
// for another attempt, because the client still has it.
const retryRejected = 30 * time.Second

func newMirror(signer types.Signer, n nonces) *mirror {
	return &mirror{
		signer: signer, nonces: n, reset: make(chan struct{}, 1),
		byHash: map[common.Hash]*mirrored{}, bySender: map[common.Address]map[uint64]*mirrored{}, held: map[*mirrored]bool{},
	}
}

// mark dates what the client says; put and keepOnly leave alone what has a later one. The pool's content has the mark of
// its request and news that of their arrival, so the content overrules only news that are certainly older.
func (m *mirror) mark() uint64 { return m.marks.Add(1) }

// wants says whether put has a use for a transaction.
func (m *mirror) wants(hash common.Hash) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	t := m.byHash[hash]
	return t == nil || t.held != nil || t.tx.Rejected() && time.Since(t.tx.Time()) > retryRejected
}

// put adds transactions, in place of those with the same sender and nonce that have an earlier mark.
func (m *mirror) put(txs []*types.Transaction, mark uint64) {
	added := make([]*mirrored, 0, len(txs))
	for _, tx := range txs {
		if from, err := types.Sender(m.signer, tx); err == nil {
			added = append(added, &mirrored{tx: tx, from: from, mark: mark})
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range added {
		if old := m.bySender[t.from][t.tx.Nonce()]; old != nil {
			if old.mark > mark {
				continue
			}
			if old.tx.Hash() == t.tx.Hash() && old.held == nil && !old.tx.Rejected() {
				t.tx = old.tx // with the time of its arrival
			}
			m.remove(old)
		}
		m.insert(t)
	}
}

// keepOnly removes the transactions that the client no longer listed at the mark.
func (m *mirror) keepOnly(listed map[common.Hash]bool, mark uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for hash, t := range m.byHash {
		if !listed[hash] && t.held == nil && t.mark < mark {
			m.remove(t)
		}
	}
}

// insert needs the lock, and a free nonce.
func (m *mirror) insert(t *mirrored) {
	if m.bySender[t.from] == nil {
		m.bySender[t.from] = map[uint64]*mirrored{}
	}
	t.bundled = bundlemark.Has(t.tx)
	t.offer = sync.OnceValue(func() *txpool.LazyTransaction {
		return &txpool.LazyTransaction{
			Pool: m, Hash: t.tx.Hash(), Tx: t.tx, Time: t.tx.Time(), Gas: t.tx.Gas(), DABytes: t.tx.RollupCostData().EstimatedDASize(),
			GasFeeCap: uint256.MustFromBig(t.tx.GasFeeCap()), GasTipCap: uint256.MustFromBig(t.tx.GasTipCap()),
		}
	})
	m.bySender[t.from][t.tx.Nonce()] = t
	m.byHash[t.tx.Hash()] = t
	if t.held != nil {
		m.held[t] = true
	}
}

// remove needs the lock.
func (m *mirror) remove(t *mirrored) {
	delete(m.held, t)
	delete(m.byHash, t.tx.Hash())
	delete(m.bySender[t.from], t.tx.Nonce())
	if len(m.bySender[t.from]) == 0 {
		delete(m.bySender, t.from)
	}
}

// Reset removes the transactions whose nonces a new head has used. After a reorg the client tells of those that return.
func (m *mirror) Reset(_, head *types.Header) {
	m.learn(head)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.head = head
	m.removeUsed()
	m.dropHeld()
	nudge(m.reset)
}

// learn asks for the nonces of unknown senders, and waits only briefly. Fills wait for the Reset, and under a flood every block finds
// new senders and a client that takes seconds to answer. A fill passes over a used nonce by itself.
func (m *mirror) learn(head *types.Header) {
	txs := m.ofUnknownSenders(head)
	if len(txs) == 0 || m.learning.Swap(true) {
		return
	}
	learned := make(chan struct{})
	go func() {
		defer close(learned)
		defer m.learning.Store(false)
		m.nonces.learnNonces(txs)
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.head == head { // the Reset has not waited
			m.removeUsed()
		}
	}()
	select {
	case <-learned:
	case <-time.After(newsWait):
	}
}

// removeUsed needs the lock.
func (m *mirror) removeUsed() {
	for from, txs := range m.bySender {
		next, _ := m.nonces.knownNonce(m.head, from)
		for nonce, t := range txs {
			if nonce < next {
				m.remove(t)
			}
		}
	}
}

// ofUnknownSenders returns one transaction of each sender whose nonce is not known.
func (m *mirror) ofUnknownSenders(head *types.Header) (out []*types.Transaction) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for from, txs := range m.bySender {
		if _, ok := m.nonces.knownNonce(head, from); ok {
			continue
		}
		for _, t := range txs {
			out = append(out, t.tx)
			break
		}
	}
	return out
}

// runnable returns a sender's transactions from its next nonce up to the first gap. It needs the lock.
func (m *mirror) runnable(from common.Address) iter.Seq[*mirrored] {
	return func(yield func(*mirrored) bool) {
		txs := m.bySender[from]
		if len(txs) == 0 {
			return
		}
		next, ok := m.nonces.knownNonce(m.head, from)
		if !ok {
			next = slices.Min(slices.Collect(maps.Keys(txs))) // the client has called it executable
		}
		for m.ready(txs[next]) && yield(txs[next]) {
			next++
		}
	}
}

// ready says whether a fill may try a transaction, which may be nil. It needs the lock.
func (m *mirror) ready(t *mirrored) bool {
	return t != nil && !t.bundled && !t.tx.Rejected() && !t.held.waits(m.head)
}

func (m *mirror) Pending(filter txpool.PendingFilter) (map[common.Address][]*txpool.LazyTransaction, int) {
	if filter.BlobTxs {
		return nil, 0
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	out := make(map[common.Address][]*txpool.LazyTransaction, len(m.bySender))
	count := 0
	for from := range m.bySender {
		var list []*txpool.LazyTransaction
		for t := range m.runnable(from) {
			lazy := t.offer()
			if !passes(lazy, &filter) {
				break
			}
			list = append(list, lazy)
		}
		if len(list) > 0 {
			out[from] = list
			count += len(list)
		}
	}
	return out, count
}

// passes says whether a transaction is within the limits of the block and of the operator.
func passes(tx *txpool.LazyTransaction, f *txpool.PendingFilter) bool {
	var spare uint256.Int // of the fee cap, above the base fee
	spare.Set(tx.GasFeeCap)
	if f.BaseFee != nil {
		if _, below := spare.SubOverflow(&spare, f.BaseFee); below {
			return false
		}
	}
	if f.MinTip != nil && (spare.Lt(f.MinTip) || tx.GasTipCap.Lt(f.MinTip)) {
		return false
	}
	if f.GasLimitCap != 0 && tx.Gas > f.GasLimitCap {
		return false
	}
	return f.MaxDATxSize == nil || tx.DABytes.Cmp(f.MaxDATxSize) <= 0
}

// Head is the block of the last Reset. Fills wait until it is their parent.
func (m *mirror) Head() common.Hash {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.head.Hash()
}

func (m *mirror) Init(_ uint64, head *types.Header, _ txpool.Reserver) error {
	m.Reset(nil, head)
	return nil
}

func (m *mirror) Get(hash common.Hash) *types.Transaction {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if t := m.byHash[hash]; t != nil {
		return t.tx
	}
	return nil
}

func (m *mirror) Has(hash common.Hash) bool { return m.Get(hash) != nil }

func (m *mirror) Status(hash common.Hash) txpool.TxStatus {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if !m.ready(m.byHash[hash]) {
		return txpool.TxStatusUnknown
	}
	return txpool.TxStatusPending
}

// Stats counts the client's transactions.
func (m *mirror) Stats() (pending, queued int) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.byHash) - len(m.held), 0
}

// count says how many of the transactions the mirror has.
func (m *mirror) count(txs types.Transactions) (n int) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, tx := range txs {
		if m.byHash[tx.Hash()] != nil {
			n++
		}
	}
	return n
}

func (m *mirror) ContentFrom(from common.Address) (pending, queued []*types.Transaction) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for t := range m.runnable(from) {
		pending = append(pending, t.tx)
	}
	return pending, nil
}

func (m *mirror) Close() error { return nil }

func (m *mirror) SetIngressFilters([]txpool.IngressFilter) {}
