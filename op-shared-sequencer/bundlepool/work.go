package bundlepool

import (
	"math/bits"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
)

// SenderOf returns the sender of one of the bundle's own transactions; false for any other, such as a relay. An intent's
// payer has paid for all its carriers.
func (e *Entry) SenderOf(hash common.Hash) (common.Address, bool) {
	if e.Bundle.Intent() != nil {
		return e.Senders[0], e.signed(0)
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
	for item > 0 && e.Transactions[item] == nil {
		item--
	}
	return e.Senders[item]
}

// Declared returns the gas that the bundle says it may use.
func (e *Entry) Declared() credit.Work {
	if e.Bundle != nil && e.Bundle.Intent() != nil {
		return credit.Work{e.Senders[0]: e.Bundle.Intent().Work()}
	}
	w := credit.Work{}
	for i, tx := range e.Transactions {
		if tx == nil {
			w[e.Payer(i)] += envelope.RelayGas
		} else {
			w[e.Senders[i]] += tx.Gas()
		}
	}
	return w
}

// risk is the order of magnitude of the gas that credit leaves uncovered, if the senders' waiting bundles are all like this one.
func (p *Pool) risk(e *Entry) int {
	w := e.Declared()
	for account := range w {
		w[account] *= uint64(p.waiting.places[account] + 1)
	}
	return bits.Len64(p.cfg.Credit.Uncovered(credit.Attempts, w))
}
