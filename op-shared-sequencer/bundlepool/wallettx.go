package bundlepool

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A wallet's transaction that may call other chains waits in a bundle of its own, without terms. Such transactions are found
// and replaced as in a mempool, by sender and nonce. Every operator applies the rule to what it receives, in any order.

// WalletTxBundle is the bundle of a wallet transaction.
func WalletTxBundle(chain sequence.ChainID, tx []byte, expiry sequence.Slot) *sequence.Bundle {
	return &sequence.Bundle{Items: []sequence.BundleItem{{Chain: chain, Transaction: tx, Sync: true, MayRevert: true}}, Expiry: expiry}
}

// IsWalletTx says whether a bundle is that of a wallet transaction.
func IsWalletTx(b *sequence.Bundle) bool {
	return len(b.Items) == 1 && b.Terms == nil && b.Items[0].Sync && b.Items[0].MayRevert
}

// WalletTx is what became of a wallet transaction.
type WalletTx struct {
	Tx      *types.Transaction
	From    common.Address
	State   State
	Slot    sequence.Slot // of its execution
	PutOff  bool          // this operator has tried it, and it has to wait
	Untried bool          // it waits or has expired, and this node does not know why
	Reason  string        // why it has ended
	Measure *fees.Measure // may be nil
}

// Live says that it waits, or is in agreed blocks. It may be nil.
func (w *WalletTx) Live() bool {
	return w != nil && (w.State == Pending || w.State == Executed || w.State == Safe)
}

type accountNonce struct {
	chainAccount
	nonce uint64
}

// walletNonce returns the nonce that the bundle of a wallet transaction uses; false for any other bundle.
func (e *Entry) walletNonce() (accountNonce, bool) {
	b := e.Bundle
	if !IsWalletTx(b) {
		return accountNonce{}, false
	}
	return accountNonce{chainAccount{b.Items[0].Chain, e.Senders[0]}, e.Transactions[0].Nonce()}, true
}

// bundlesBy has the hashes of bundles under some key.
type bundlesBy[K comparable] map[K][]common.Hash

func (m bundlesBy[K]) set(key K, bundle common.Hash, known bool) {
	m[key] = slices.DeleteFunc(m[key], func(h common.Hash) bool { return h == bundle })
	if known {
		m[key] = append(m[key], bundle)
	} else if len(m[key]) == 0 {
		delete(m, key)
	}
}

func (m *memory) indexWalletTx(e *Entry, known bool) {
	if at, ok := e.walletNonce(); ok {
		m.walletTxByNonce.set(at, e.Hash, known)
		m.walletTxByHash.set(e.chainTx(0), e.Hash, known)
	}
}

// WalletTxByHash returns a wallet transaction, nil if it is not known.
func (p *Pool) WalletTxByHash(chain sequence.ChainID, hash common.Hash) *WalletTx {
	p.mu.Lock()
	defer p.mu.Unlock()
	tx := chainTx{chain, hash}
	if w := p.archivedWalletTx(transactionKey(tx), func(e *Entry) bool { return e.chainTx(0) == tx }); w != nil {
		return w
	}
	return p.furthest(p.walletTxByHash[tx])
}

// WalletTxByNonce returns the wallet transaction with a nonce that has come furthest, nil if none is known.
func (p *Pool) WalletTxByNonce(chain sequence.ChainID, from common.Address, nonce uint64) *WalletTx {
	p.mu.Lock()
	defer p.mu.Unlock()
	wanted := accountNonce{chainAccount{chain, from}, nonce}
	hasNonce := func(e *Entry) bool {
		at, _ := e.walletNonce()
		return at == wanted
	}
	if w := p.archivedWalletTx(nonceKey(wanted), hasNonce); w != nil {
		return w
	}
	return p.furthest(p.walletTxByNonce[wanted])
}

// archivedWalletTx returns a wallet transaction from the archive, or nil. None in memory has come further. It may release the lock.
func (p *Pool) archivedWalletTx(key lookupKey, matches func(*Entry) bool) *WalletTx {
	records, err := p.store.readArchived(key)
	p.store.logUnreadable(err)
	for _, r := range records {
		if IsWalletTx(r.entry.Bundle) && matches(r.entry) {
			return p.walletTxOf(r)
		}
	}
	return nil
}

// UndoneWalletTxs returns a sender's wallet transactions that have lost their blocks for good.
func (p *Pool) UndoneWalletTxs(chain sequence.ChainID, from common.Address) (out []*WalletTx) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.reserved.replaced {
		if at, ok := r.entry.walletNonce(); ok && r.state == Undone && !p.othersMayRun(r) && at.chainAccount == (chainAccount{chain, from}) {
			out = append(out, p.walletTxOf(r))
		}
	}
	return out
}

// WalletTxWaits says whether a sender has wallet transactions that wait. A stranger's copies do not count.
func (p *Pool) WalletTxWaits(chain sequence.ChainID, from common.Address) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting.nonces[chainAccount{chain, from}]) > 0
}

// Reorged says whether blocks were replaced since a bundle arrived.
func (p *Pool) Reorged(e *Entry) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.find(e.Hash)
	return e.Arrival <= p.beforeReorg || r != nil && r.undone > 0
}

// placesFor is how many places a bundle's senders may have. What waits behind a gap must not lock out what fills it.
func (m *memory) placesFor(e *Entry) int {
	at, ok := e.walletNonce()
	switch waiting := m.waiting.nonces[at.chainAccount]; {
	case !ok || slices.Contains(waiting, at.nonce):
	case e.next:
		return math.MaxInt
	case len(waiting) > 0 && at.nonce < slices.Max(waiting):
		return 2 * m.cfg.MaxPerSender
	}
	return m.cfg.MaxPerSender
}

// inNonceOrder moves each wallet transaction behind that with its sender's nonce before. None moves forward.
func inNonceOrder(offered []*record) []*Entry {
	out, ahead, behind := make([]*Entry, 0, len(offered)), map[accountNonce]bool{}, map[accountNonce][]*Entry{}
	for _, r := range offered {
		if at, ok := r.entry.walletNonce(); ok {
			ahead[at] = true
		}
	}
	var offer func(*Entry)
	offer = func(e *Entry) {
		at, ok := e.walletNonce()
		if before := (accountNonce{at.chainAccount, at.nonce - 1}); ok && at.nonce > 0 && ahead[before] {
			behind[before] = append(behind[before], e)
		} else if out = append(out, e); ahead[at] {
			delete(ahead, at)
			for _, later := range behind[at] {
				offer(later)
			}
		}
	}
	for _, r := range offered {
		offer(r.entry)
	}
	return out
}

var progress = map[State]int{Undone: 1, Pending: 2, Executed: 3, Safe: 3}

// furthest picks among bundles, as anybody can put a transaction that he has seen into another. Of equals it is the last.
func (m *memory) furthest(bundles []common.Hash) (best *WalletTx) {
	for _, hash := range bundles {
		if r := m.find(hash); r != nil {
			if w := m.walletTxOf(r); best == nil || progress[w.State] >= progress[best.State] {
				best = w
			}
		}
	}
	return best
}

func (m *memory) walletTxOf(r *record) *WalletTx {
	w := &WalletTx{
		Tx: r.entry.Transactions[0], From: r.entry.Senders[0], State: r.state, Slot: r.slot, Measure: r.entry.measure,
		PutOff: r.state == Pending && r.failure != nil, Reason: "it was " + string(r.state),
		Untried: r.isUnexplained(),
	}
	if m.undecided(r) && r.state != Replaced || m.othersMayRun(r) {
		w.State = Pending
	}
	if r.failure != nil && r.state != Replaced && r.state != Cancelled {
		w.Reason = r.failure.Reason
	}
	return w
}

// isUnexplained says that no attempt and no chain has given a reason why a bundle waits, or has expired.
func (r *record) isUnexplained() bool {
	if r.failure == nil {
		return r.state == Pending
	}
	return r.state == Expired && strings.HasSuffix(r.failure.Reason, "passed before it was executed")
}

// Outbids says whether a transaction pays enough to replace another, by op-geth's rule.
func Outbids(tx, old *types.Transaction) bool {
	return tx.GasTipCapIntCmp(raised(old.GasTipCap())) >= 0 && tx.GasFeeCapIntCmp(raised(old.GasFeeCap())) >= 0
}

// takePlace makes room for a bundle, and ends the wallet transactions that it outbids. A repeat displaces none and keeps none out:
// a stranger may have sent it, after its sender gave it up.
func (m *memory) takePlace(e *Entry, repeated []uint64) error {
	at, ok := e.walletNonce()
	if !ok {
		return m.makeRoom(e, repeated)
	}
	m.rankWithPredecessor(e, at)
	var outbid []*record
	for _, hash := range m.walletTxByNonce[at] {
		r := m.find(hash)
		if r == nil || r.state != Pending {
			continue
		}
		switch tx, other := e.Transactions[0], r.entry.Transactions[0]; {
		case !r.isRepeat() && Outbids(other, tx):
			return fmt.Errorf("%w: transaction %s has the same nonce, and higher fees", ErrUnderpriced, other.Hash())
		case len(repeated) == 0 && !r.half() && Outbids(tx, other):
			outbid = append(outbid, r)
		}
	}
	for _, r := range outbid { // it may have their room, but they stay if that is not enough
		m.waiting.remove(r)
	}
	err := m.makeRoom(e, repeated)
	for _, r := range outbid {
		if m.waiting.add(r); err == nil {
			r.replacedBy = e.Hash
			m.end(r, Replaced)
		}
	}
	return err
}

// outbidInMempool returns the transaction there that a wallet transaction replaces, or zero. It is called without the lock.
func (a *admission) outbidInMempool(e *Entry) *common.Hash {
	if at, ok := e.walletNonce(); ok && a.cfg.Pooled != nil {
		if old := a.cfg.Pooled(at.chain, at.address, at.nonce); old != nil && Outbids(e.Transactions[0], old) {
			return new(old.Hash())
		}
	}
	return new(common.Hash)
}

// recallOutbid asks the mempools again after a restart. It takes the lock.
func (p *Pool) recallOutbid() {
	p.mu.Lock()
	unasked := map[*record]*Entry{}
	for _, r := range p.waiting.byArrival {
		if r.outbid == nil {
			unasked[r] = r.entry
		}
	}
	p.mu.Unlock()
	for r, e := range unasked {
		outbid := p.admission.outbidInMempool(e)
		p.mu.Lock()
		r.outbid = outbid
		p.mu.Unlock()
	}
}

// outbid lists the transactions of a chain's mempool whose replacements wait here.
func (m *memory) outbid(chain sequence.ChainID) (out []common.Hash) {
	for _, r := range m.waiting.byArrival {
		replacesPlain := r.outbid != nil && *r.outbid != (common.Hash{})
		if replacesPlain && !r.isRepeat() && r.entry.Bundle.Items[0].Chain == chain {
			out = append(out, *r.outbid)
		}
	}
	return out
}
