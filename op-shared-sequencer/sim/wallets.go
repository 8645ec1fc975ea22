package sim

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// walletTx is a wallet's transaction, which a gateway has given to the sequencer. These engines run no remote calls.
type walletTx struct {
	sentTx
	raw       []byte
	from      common.Address
	nonce     uint64
	public    bool      // a block has had it, so mempools have it after a reorg
	droppedBy *operator // the first that has called it dropped
	sentAgain bool
}

// Within a run, a transaction expires before a reorg can come, and the day passes for which a pool is sure to remember it.
const (
	walletLifetime = 4
	shortDay       = 3
)

// wallet sends a transaction. Some wait behind a gap in their sender's nonces until they expire.
func (t *traffic) wallet() {
	user := firstWallet + len(t.wallets)
	if t.stopped || user > lastSender {
		return
	}
	s := t.s
	w := &walletTx{sentTx: sentTx{chain: t.chain()}, from: accounts()[user].addr, nonce: pick[uint64](s, 0, 0, 0, 0, 0, 1)}
	w.raw = transaction(user, w.chain, w.nonce, enginefake.Log("the catch"))
	w.hash = enginefake.Hash(w.raw)
	t.wallets = append(t.wallets, w)
	t.sendWallet(pick(s, s.ops...), w)
	s.schedule(s.now+s.between(100, 800), nil, t.wallet)
}

func (t *traffic) sendWallet(at *operator, w *walletTx) {
	if at.up {
		b := bundlepool.WalletTxBundle(w.chain, w.raw, t.s.slot()+sequence.Slot(1+t.s.rng.Intn(walletLifetime)))
		t.send(at, &sentBundle{bundle: b, hash: b.Hash(), txs: []sentTx{w.sentTx}})
	}
}

// serveWallets has a pool ask the engines, as a node's does.
func (o *operator) serveWallets(cfg *bundlepool.Config) {
	cfg.UndoneRetention = shortDay
	cfg.Known = func(txs []bundlepool.Sent) []bundlepool.Known {
		out := make([]bundlepool.Known, len(txs))
		for i, tx := range txs {
			out[i] = o.look(tx)
			if o.s.without.dropped && o.pool.WalletTxByHash(tx.Chain, tx.Hash) != nil && !o.pool.WalletTxWaits(tx.Chain, tx.Sender) {
				out[i].Nonce++ // so that the pool forgets it after a day
			}
		}
		return out
	}
}

// weed does what a node does after each slot.
func (o *operator) weed(d *decision) {
	if !o.s.plan.money.on {
		return
	}
	if sub := o.decode(d.value); sub.Last() {
		o.pool.Weed(sub.Slot)
	}
}

// look returns zero if the engine does not answer.
func (o *operator) look(tx bundlepool.Sent) bundlepool.Known {
	looked, err := o.engines[tx.Chain].Look(bg, []engine.Sent{{Hash: tx.Hash, Sender: tx.Sender}})
	if err != nil {
		return bundlepool.Known{}
	}
	seen := looked.Transactions[0]
	return bundlepool.Known{Nonce: seen.Nonce, Balance: seen.Balance, At: sequence.Slot(looked.Time), Public: seen.Pooled}
}

// watchWallets has wallets poll all gateways. Meanwhile mempools get back what they have dropped: an unpatched client only
// pretends to drop it, and replicas pass it on.
func (s *sim) watchWallets() {
	for _, w := range s.traffic.wallets {
		for _, o := range s.ops {
			_, included := o.engines[w.chain].Includes(o.headOf(w.chain), w.hash)
			w.public = w.public || included
			if w.public {
				o.engines[w.chain].AddToPool(w.raw)
			}
			if w.droppedBy == nil && o.up && o.callsDropped(w) {
				s.tellDropped(o, w)
			}
		}
	}
	s.schedule(s.now+100*time.Millisecond, nil, s.watchWallets)
}

func (o *operator) headOf(id sequence.ChainID) common.Hash {
	if d := o.drivers[id]; d != nil && d.head.Hash != (common.Hash{}) {
		return d.head.Hash
	}
	return o.s.rollups[id].Genesis.L2.Hash
}

// callsDropped says whether the operator's gateway answers "was dropped and cost nothing" for the receipt.
func (o *operator) callsDropped(w *walletTx) bool {
	known := o.pool.WalletTxByHash(w.chain, w.hash)
	if known == nil || o.pool.WalletTxByNonce(w.chain, w.from, w.nonce).Live() {
		return false
	}
	client := o.look(bundlepool.Sent{Chain: w.chain, Hash: w.hash, Sender: w.from})
	mayRunFromMempool := client.Public && known.State != bundlepool.Undone
	return client.Balance != nil && client.Nonce <= w.nonce && !mayRunFromMempool
}

func (s *sim) tellDropped(o *operator, w *walletTx) {
	state := o.pool.WalletTxByHash(w.chain, w.hash).State
	s.trace(o, "calls transaction %s dropped: it is %s", w.sentTx, state)
	s.count["told dropped: "+string(state)]++
	w.droppedBy = o
	if s.chance(20) {
		w.sentAgain = true
		s.traffic.sendWallet(o, w)
	}
}

// checkDropped: a transaction that was called dropped is in no block, unless it was sent again. Then it runs in its new bundle.
func (s *sim) checkDropped(o *operator) {
	for _, w := range s.traffic.wallets {
		block, included := o.engines[w.chain].Includes(o.headOf(w.chain), w.hash)
		switch {
		case !included:
		case w.droppedBy != nil && !w.sentAgain:
			s.fail("transaction %s is in block %d, and operator %d has called it dropped", w.sentTx, block, w.droppedBy.index)
		case s.wasFilled(w):
			s.fail("transaction %s has run alone, from a mempool", w.sentTx)
		case w.sentAgain:
			s.count["dropped transactions executed when sent again"]++
		}
	}
}

func (s *sim) wasFilled(w *walletTx) bool {
	for _, a := range s.check.slots {
		for _, sub := range a.subs {
			for _, st := range sub.Steps {
				if st.Bundle == (common.Hash{}) && slices.ContainsFunc(st.Transactions, func(raw []byte) bool { return txHash(raw) == w.hash }) {
					return true
				}
			}
		}
	}
	return false
}
