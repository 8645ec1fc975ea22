package bundlepool

import (
	"math/bits"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// SenderOf returns the sender of one of the bundle's own transactions; false for any other, such as a relay. An intent's
// payer has paid for all its carriers.
func (e *Entry) SenderOf(hash common.Hash) (common.Address, bool) {
	if in := e.Bundle.Intent(); in != nil {
		return in.Payer, true
	}
	for i, tx := range e.Transactions {
		if tx != nil && tx.Hash() == hash {
			return e.Senders[i], true
		}
	}
	return common.Address{}, false
}

// Payer returns the account that answers for an item's gas: its sender, or for a relay step that of the transaction before.
func (e *Entry) Payer(item int) common.Address {
	if e.copy {
		return common.Address{}
	}
	for item > 0 && e.Transactions[item] == nil {
		item--
	}
	return e.Senders[item]
}

// Declared returns the gas that the bundle says it may use.
func (e *Entry) Declared() credit.Work {
	if e.Bundle != nil && e.Bundle.Intent() != nil {
		return credit.Work{e.Payer(0): e.Bundle.Intent().Work()}
	}
	w := credit.Work{}
	for i := range e.Transactions {
		w[e.Payer(i)] += e.Gas(i)
	}
	return w
}

// usualSearch is what a search declares at most. With its limit it would need a leader's whole allowance, and wait for any failure.
const usualSearch = 10_000_000

// Gas returns what an item declares.
func (e *Entry) Gas(item int) uint64 {
	switch tx := e.Transactions[item]; {
	case tx == nil:
		return envelope.RelayGas
	case e.Bundle != nil && e.Bundle.Items[item].Sync:
		return max(tx.Gas(), min(intent.Work(tx.Gas()), usualSearch))
	default:
		return tx.Gas()
	}
}

// own says whether a result is that of its item's transaction, and not of a relay or a carrier.
func (e *Entry) own(it *ItemResult) bool {
	tx := e.Transactions[it.Item]
	return tx != nil && tx.Hash() == it.TxHash
}

// risk is the order of magnitude of the gas that credit leaves uncovered, if the senders' waiting bundles are all like this one.
func (m *memory) risk(e *Entry) int {
	w := e.Declared()
	for account := range w {
		w[account] *= uint64(m.waiting.places[account] + 1)
	}
	return bits.Len64(m.cfg.Credit.Uncovered(credit.Attempts, w))
}
