// Package fees prices work, for all who budget, charge, quote or refund. It does no I/O.
package fees

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Role says on whose account a transaction is in some work.
type Role uint8

const (
	Unpriced Role = iota // it has not run or is not made yet, so only its room counts
	Own                  // of the work's senders
	Public               // an item that its block can have without the work
	Followed             // likewise, but it is no item
	Operator             // a relay step
	Carrier
	PlainRelay // the relay of a plain message, whose room nobody pays for
)

// Tx is one transaction of some work.
type Tx struct {
	Chain      sequence.ChainID
	Role       Role
	room.Claim // with the gas that it runs, before any refund
	Signed     *types.Transaction
	TipPerGas  *big.Int
	// Tip and Total are what its sender pays, in wei. Total includes the base fee, and the L1 and operator fees.
	Tip, Total *big.Int
	Transfer   *big.Int // what the fee recipient keeps beyond the tip; negative if it has paid out
	Repaid     *big.Int // what a router pays the operator for it
	baseFee    *big.Int
}

// Declared is a transaction that is taken to run so much gas.
func Declared(chain sequence.ChainID, role Role, tx *types.Transaction, gas uint64, baseFee *big.Int) Tx {
	tip, err := tx.EffectiveGasTip(baseFee)
	if err != nil {
		tip = common.Big0
	}
	return Tx{
		Chain: chain, Role: role, Claim: room.Claim{}.With(tx, gas, role >= Operator), Signed: tx,
		TipPerGas: tip, Tip: For(gas, tip), Total: common.Big0, Transfer: common.Big0, Repaid: common.Big0, baseFee: baseFee,
	}
}

// Ran is a transaction that an engine has included.
func Ran(chain sequence.ChainID, role Role, r *engine.TxResult, baseFee *big.Int) (Tx, error) {
	signed := new(types.Transaction)
	err := signed.UnmarshalBinary(r.Raw)
	if err == nil {
		_, err = signed.EffectiveGasTip(baseFee)
	}
	if err != nil {
		return Tx{}, fmt.Errorf("the engine included transaction %s, which has no price: %w", r.Hash, err)
	}
	tx := Declared(chain, role, signed, r.GasUsed+*cmp.Or(r.GasRefund, new(uint64)), baseFee)
	tx.charge(r.GasUsed, cmp.Or(r.RollupFee, common.Big0))
	return tx, nil
}

func (tx *Tx) charge(gas uint64, rollupFee *big.Int) {
	tx.Tip, tx.Total = For(gas, tx.TipPerGas), For(gas, tx.baseFee)
	tx.Total.Add(tx.Total, tx.Tip).Add(tx.Total, rollupFee)
}

// refundedTip is the tip on the gas that it has got back, in wei.
func (tx *Tx) refundedTip() *big.Int {
	return new(big.Int).Sub(For(tx.Size[room.Gas], tx.TipPerGas), tx.Tip)
}

// Work is a bundle, an intent, or the relay of a plain message.
type Work struct {
	Chains []sequence.ChainID // also those on which it has no transaction yet
	Txs    []Tx
	Rebate uint64 // in wei
	// CapsCarriers counts them towards Bill.Subsidy, as relays are.
	CapsCarriers bool
}

// Bill is what work needs, pays and costs.
type Bill struct {
	Parts []Part
	// Paid is what the fee recipients get because of it, on all chains together.
	Paid *big.Int
	// Loss is what the operator's transactions cost, less what routers have repaid.
	Loss *big.Int
	// Home is the chain whose transaction has asked for them, or 0.
	Home    sequence.ChainID
	Fees    *big.Int // all that its last sender there pays for gas and data: one before that may be a stranger
	Carried bool     // carriers are among them
	// Subsidy is the gas that they take from the slot's budget, as far as the work's tips do not cover them.
	// LeastSubsidy is the same if no block were full.
	Subsidy, LeastSubsidy uint64
}

// Part is a bill's on one chain.
type Part struct {
	Chain sequence.ChainID
	room.Claim
	Own       uint64   // gas that owes the minimum tip, and the price of its room
	Others    uint64   // gas that has paid the minimum tip by itself, and owes only that price
	Surcharge *big.Int // what the operator's transactions have tipped above the minimum
	Paid      *big.Int // what this chain's fee recipient gets because of it
	// Rebated is how far Paid may stay below the minimum tip, because a transaction that offered that tip has got it back.
	Rebated *big.Int
}

// Price makes the bill of some work. Without books no block is full, and none has a minimum tip.
func Price(w *Work, in room.Books) *Bill {
	b := &Bill{Paid: new(big.Int), Loss: new(big.Int)}
	for _, chain := range w.Chains {
		b.On(chain)
	}
	cover := For(w.Rebate, big.NewInt(-1)) // what goes towards the operator's costs
	var cost, leastCost subsidy
	for i := range w.Txs {
		tx := &w.Txs[i]
		p, minTip := b.On(tx.Chain), in.MinTip(tx.Chain)
		p.Claim = p.Then(tx.Claim)
		if tx.Role == Own || tx.Role == Public {
			cover.Add(cover, tx.Tip)
		}
		switch gas := tx.Size[room.Gas]; {
		case tx.Role == Unpriced:
		case tx.Role >= Operator: // its tip is the operator's money, and no payment
			surcharge := new(big.Int)
			if in != nil {
				surcharge.Sub(tx.Tip, For(gas, minTip))
				if tx.Role != PlainRelay && tx.TipPerGas.Cmp(in[tx.Chain].Price(p.Claim)) < 0 { // a carrier can outgrow its tip
					p.Others += gas
				}
			}
			p.Surcharge.Add(p.Surcharge, surcharge)
			p.Paid.Add(p.Paid, tx.Transfer)
			b.Loss.Add(b.Loss, tx.Total).Sub(b.Loss, tx.Repaid)
			cover.Add(cover, tx.Repaid)
			b.Home, b.Carried = cmp.Or(b.Home, w.askedFor(i)), b.Carried || tx.Role == Carrier
			if tx.Role != Carrier || w.CapsCarriers {
				cost.add(tx, tx.Total, minTip)
				leastCost.add(tx, surcharge.Sub(tx.Total, surcharge), minTip)
			}
		case tx.Role != Own && tx.TipPerGas.Cmp(minTip) >= 0: // a mempool may keep what pays too little for a fill
			p.Others += gas
			p.Paid.Sub(p.Paid, tx.refundedTip())
			p.Rebated.Add(p.Rebated, tx.refundedTip())
			if tx.Transfer.Sign() < 0 { // anybody can make a withdrawal public
				p.Paid.Add(p.Paid, tx.Transfer)
			}
		default:
			p.Own += gas
			p.Paid.Add(p.Paid, tx.Tip).Add(p.Paid, tx.Transfer)
			// What it has offered above the minimum and got back pays for no other transaction.
			if lacks := new(big.Int).Sub(For(gas, minTip), tx.Tip); lacks.Sign() > 0 && tx.TipPerGas.Cmp(minTip) >= 0 {
				p.Rebated.Add(p.Rebated, lacks)
			}
		}
	}
	for _, p := range b.Parts {
		b.Paid.Add(b.Paid, p.Paid)
	}
	b.Fees = w.feesOn(b.Home)
	b.Subsidy, b.LeastSubsidy = cost.beyond(cover), leastCost.beyond(cover)
	return b
}

func (w *Work) feesOn(home sequence.ChainID) *big.Int {
	sender := func(tx *Tx) common.Address {
		from, _ := types.Sender(types.LatestSignerForChainID(home.ID().ToBig()), tx.Signed) // it has run
		return from
	}
	var last *Tx
	wei := new(big.Int)
	for i := range slices.Backward(w.Txs) {
		tx := &w.Txs[i]
		byUserAtHome := tx.Chain == home && (tx.Role == Own || tx.Role == Public)
		if byUserAtHome && (last == nil || sender(tx) == sender(last)) {
			last = cmp.Or(last, tx)
			wei.Add(wei, tx.Total)
		}
	}
	return wei
}

// askedFor returns the home of the operator's first transaction: a bracket begins there, and a relay comes from there.
func (w *Work) askedFor(first int) sequence.ChainID {
	tx := &w.Txs[first]
	for _, before := range slices.Backward(w.Txs[:first]) {
		if tx.Role != Carrier && before.Chain != tx.Chain {
			return before.Chain
		}
	}
	return tx.Chain
}

// On returns the part of a chain, which it adds if there is none.
func (b *Bill) On(chain sequence.ChainID) *Part {
	i := slices.IndexFunc(b.Parts, func(p Part) bool { return p.Chain == chain })
	if i < 0 {
		i, b.Parts = len(b.Parts), append(b.Parts, Part{Chain: chain, Surcharge: new(big.Int), Paid: new(big.Int), Rebated: new(big.Int)})
	}
	return &b.Parts[i]
}

// subsidy is what the operator's transactions cost, and how much gas that would buy.
type subsidy struct {
	wei big.Int
	gas uint64
}

// leastGasPrice values the budgets where gas is almost free. The L1 fee of one relay would exceed them there.
var leastGasPrice = big.NewInt(params.GWei / 100)

func (s *subsidy) add(tx *Tx, cost, minTip *big.Int) {
	price := new(big.Int).Add(tx.baseFee, minTip)
	if price.Cmp(leastGasPrice) < 0 {
		price = leastGasPrice
	}
	gas := uint64(1 << 56) // so that sums do not overflow
	if bought := CeilDiv(cost, price); bought.IsUint64() {
		gas = min(max(tx.Size[room.Gas], bought.Uint64()), gas)
	}
	s.wei.Add(&s.wei, cost)
	s.gas += gas
}

// beyond returns the part of the gas that an amount does not cover.
func (s *subsidy) beyond(cover *big.Int) uint64 {
	switch {
	case cover.Sign() <= 0:
		return s.gas
	case cover.Cmp(&s.wei) >= 0:
		return 0
	}
	return CeilDiv(For(s.gas, new(big.Int).Sub(&s.wei, cover)), &s.wei).Uint64()
}

// CeilDiv divides and rounds up.
func CeilDiv(a, b *big.Int) *big.Int {
	q := new(big.Int).Add(a, b)
	return q.Div(q.Sub(q, common.Big1), b)
}

// For returns the cost of gas at a price, as a new number.
func For(gas uint64, price *big.Int) *big.Int {
	wei := new(big.Int).SetUint64(gas)
	return wei.Mul(wei, price)
}
