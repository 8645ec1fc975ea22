package bundlepool

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Sent is a transaction of a bundle that its chain is asked about.
type Sent struct {
	Chain  sequence.ChainID
	Hash   common.Hash
	Sender common.Address
}

// Known is what the chain of a transaction knows of it. The zero value is nothing.
type Known struct {
	// Nonce is the next one of its sender, in the newest block, and At that block's timestamp.
	Nonce uint64
	At    sequence.Slot
	// Balance is its sender's in wei, there too; nil: not known.
	Balance *big.Int
	// Public: it waits in the public pool.
	Public bool
}

// questions lists the bundle's own transactions, and the item of each.
func (e *Entry) questions() (txs []Sent, items []int) {
	for i, tx := range e.Transactions {
		if tx != nil {
			txs, items = append(txs, Sent{e.Bundle.Items[i].Chain, tx.Hash(), e.Senders[i]}), append(items, i)
		}
	}
	return txs, items
}

// nonceUsed says that the nonce of an item's transaction is used, nil if it is not.
func (e *Entry) nonceUsed(item int, k Known) *InvalidError {
	tx := e.Transactions[item]
	if tx.Nonce() >= k.Nonce {
		return nil
	}
	return &InvalidError{Item: item, Chain: e.Bundle.Items[item].Chain, Kind: ErrNonceUsed, Detail: fmt.Sprintf(
		"transaction %s has nonce %d, and the next one of %s is %d: it is in a block, or another took its place",
		tx.Hash(), tx.Nonce(), e.Senders[item], k.Nonce)}
}

// sandwiches says that a public transaction is an item of the bundle, and something of others stands before it; nil if not.
// A sender may bundle what he has sent to the pool himself.
func (e *Entry) sandwiches(item int, k Known) *InvalidError {
	if !k.Public {
		return nil
	}
	for i, before := range e.Senders[:item] {
		if e.Transactions[i] != nil && before != e.Senders[item] {
			return &InvalidError{Item: i, Chain: e.Bundle.Items[i].Chain, Kind: ErrSandwich, Detail: fmt.Sprintf(
				"transaction %s of %s, item %d, waits in the public pool: a bundle may only come behind it, as its first item or by its hash",
				e.Transactions[item].Hash(), e.Senders[item], item)}
		}
	}
	return nil
}

// neverRuns says why a bundle cannot run with an item's transaction, given what is known of that; nil if it can.
func (e *Entry) neverRuns(item int, k Known) *InvalidError {
	if err := e.nonceUsed(item, k); err != nil {
		return err
	}
	return e.sandwiches(item, k)
}

// findings are what the chains say of a bundle that arrives.
type findings struct {
	cheap  []uint64      // items whose transactions are public, or cannot be paid for by their senders
	public []uint64      // items whose transactions wait in a mempool
	never  *InvalidError // why it can never run
}

// askChains is called without the lock, as it takes a moment.
func (a *admission) askChains(e *Entry) (f findings) {
	if in := e.Bundle.Intent(); in != nil {
		f.cheap, f.never = a.askRouter(e, in)
		return f
	}
	if a.cfg.Known == nil {
		return f
	}
	txs, items := e.questions()
	known := a.cfg.Known(txs)
	cost := map[chainAccount]*big.Int{}
	for i, tx := range txs {
		account := chainAccount{tx.Chain, tx.Sender}
		if cost[account] == nil {
			cost[account] = new(big.Int)
		}
		cost[account].Add(cost[account], e.Transactions[items[i]].Cost())
	}
	for i, k := range known {
		e.next = k.Balance != nil && k.Nonce == e.Transactions[items[i]].Nonce()
		// A gateway that has measured it has seen the agreed balance, which is newer.
		if k.Balance != nil && e.measure == nil && k.Balance.Cmp(cost[chainAccount{txs[i].Chain, txs[i].Sender}]) < 0 {
			f.cheap = append(f.cheap, uint64(items[i]))
		}
		if k.Public || items[i] == 0 && e.followsItem() { // bundles may be faster than what they follow
			f.cheap = append(f.cheap, uint64(items[i]))
		}
		if k.Public {
			f.public = append(f.public, uint64(items[i]))
		}
		if f.never == nil {
			f.never = e.neverRuns(items[i], k)
		}
	}
	return f
}

// maxWeeded is how many transactions Weed asks about at a time.
const maxWeeded = 1024

// Weed ends the waiting bundles that can never run any more, because a block has used a nonce of
// theirs, or one of their transactions has become public that they may only follow. It is for after a slot whose outcomes are recorded: what newer blocks say is left for
// later, as a bundle of this pool may be in them. Of very many bundles each call checks some.
func (p *Pool) Weed(sealed sequence.Slot) {
	p.recallOutbid()
	if p.cfg.Known == nil {
		return
	}
	p.reviewDropped()
	p.mu.Lock()
	txs, asked := p.nextToWeed()
	p.mu.Unlock()
	if len(txs) == 0 {
		return
	}
	known := p.cfg.Known(txs)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, k := range known {
		e, item := asked[i].entry, asked[i].item
		r := p.active[e.Hash]
		stillWaits := r != nil && r.entry == e && r.awaitsFirstExecution()
		if k.At > sealed || !stillWaits {
			continue
		}
		if err := e.neverRuns(item, k); err != nil {
			r.failure = &Failure{Item: err.Item, Chain: err.Chain, TxHash: e.Transactions[err.Item].Hash(), Reason: fmt.Sprintf("%s: %s", err.Kind, err.Detail)}
			p.end(r, Failed)
			p.log.Debug("Bundle can never run any more", "bundle", e.Hash, "err", err)
		}
	}
}

type entryItem struct {
	entry *Entry
	item  int
}

// nextToWeed lists transactions of the bundles that come after those of the last call.
func (m *memory) nextToWeed() (txs []Sent, asked []entryItem) {
	from, _ := slices.BinarySearchFunc(m.waiting.byArrival, m.weeded+1, compareArrival)
	for _, r := range m.waiting.byArrival[from:] {
		// The chains were asked about those that arrived since the last call when they arrived.
		if r.entry.Arrival > m.weedable || len(txs) >= maxWeeded {
			break
		}
		m.weeded = r.entry.Arrival
		if r.undone > 0 { // its own blocks may have used them
			continue
		}
		own, items := r.entry.questions()
		txs = append(txs, own...)
		for _, i := range items {
			asked = append(asked, entryItem{r.entry, i})
		}
	}
	if len(txs) < maxWeeded {
		m.weeded = 0 // from the beginning
	}
	m.weedable = m.arrivals
	return txs, asked
}
