package builder

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// newLot has what a bundle pays at least if it is executed, without running it. Only the sender of its last transaction counts:
// one before that may be a stranger.
func (r *run) newLot(e *bundlepool.Entry) *lot {
	l := &lot{Entry: e, wei: new(big.Int)}
	if in := e.Bundle.Intent(); in != nil {
		l.gas = in.Work()
	}
	var payer *common.Address
	for i, tx := range slices.Backward(e.Transactions) {
		if tx == nil {
			continue
		}
		l.gas += e.Gas(i)
		if payer == nil {
			payer = &e.Senders[i]
		}
		if e.Senders[i] != *payer {
			continue
		}
		it := &e.Bundle.Items[i]
		b := r.blocks[it.Chain]
		if tip, err := tx.EffectiveGasTip(b.Session.Header().BaseFee); err == nil {
			l.wei.Add(l.wei, fees.For(params.TxGas, tip))
		}
		if to := tx.To(); to != nil && *to == b.FeeRecipient && len(tx.Data()) == 0 && !it.MayRevert {
			l.wei.Add(l.wei, tx.Value())
		}
	}
	if t := e.Bundle.Terms; t != nil {
		l.wei.Sub(l.wei, new(big.Int).SetUint64(t.Rebate))
	}
	return l
}

// needsMeter says whether more than a bundle's priority fees may decide about it.
func (r *run) needsMeter(e *bundlepool.Entry) bool {
	for i, tx := range e.Transactions {
		chain := e.Bundle.Items[i].Chain
		if tx == nil || r.books[chain].MinTip().Sign() == 0 {
			continue
		}
		if tip, err := tx.EffectiveGasTip(r.blocks[chain].Session.Header().BaseFee); err != nil || tip.Cmp(r.books[chain].MinTip()) < 0 || e.Bundle.Terms != nil {
			return true
		}
	}
	most, _ := r.declared(e)
	due, _ := cmp.Or(r.bills[e.Hash], most).due(r.books)
	return due.Sign() > 0
}

// findPublic notes the transaction that a bundle follows, and if it is metered those of its own that are in a pool. They pay nothing for it.
func (a *attempt) findPublic(ctx context.Context, b *sequence.Bundle) {
	a.public = []common.Hash{b.Terms.Followed()}
	for _, id := range b.Chains() {
		if !a.Metered || a.Blocks[id].Public == nil {
			continue
		}
		var own []common.Hash
		for _, it := range b.Items {
			if it.Chain == id && !it.Relay() {
				own = append(own, crypto.Keccak256Hash(it.Transaction))
			}
		}
		found, _ := a.Blocks[id].Public.Find(ctx, own) // a chain that does not answer fails in the run
		for i, f := range found {
			if f.Raw != nil {
				a.public = append(a.public, own[i])
			}
		}
	}
}

// billed runs a transaction, and adds it to the bill. The relayer's tips are the operator's money, and not the bundle's payment.
func (a *attempt) billed(ctx context.Context, index int, b *Block, raw []byte, relayed bool) (engine.TxResult, error) {
	public := slices.Contains(a.public, crypto.Keccak256Hash(raw))
	before, err := a.recipientHas(ctx, b)
	if err != nil {
		return engine.TxResult{}, err
	}
	res, err := a.include(ctx, index, b.Session, raw)
	if err != nil || res.Err != nil {
		if tx := new(types.Transaction); engine.NoRoom(res.Err) && tx.UnmarshalBinary(raw) == nil {
			a.crowdedBy(b.Chain, tx)
		}
		return res, err
	}
	after, err := a.recipientHas(ctx, b)
	if err != nil {
		return res, err
	}
	fee, err := fees.Of(&res, b.Session.Header().BaseFee)
	if err != nil {
		return res, err
	}
	a.fees = append(a.fees, fee)
	p, paid := a.bill.on(b.Chain), a.bill.paid
	p.Claim = p.With(fee.Tx, fee.Gas, relayed)
	// A mempool may keep what pays too little for a fill.
	if public && (a.Room == nil || fee.TipPerGas.Cmp(a.Room[b.Chain].MinTip()) >= 0) {
		p.others += fee.Gas
		paid.Sub(paid, fees.For(fee.Gas-res.GasUsed, fee.TipPerGas)) // the rebate
		return res, nil
	}
	if sent := new(big.Int).Sub(after, before); sent.Cmp(fee.Tip) > 0 {
		paid.Add(paid, sent.Sub(sent, fee.Tip))
	}
	if !relayed {
		p.own += fee.Gas
		paid.Add(paid, fee.Tip)
	} else if a.Room != nil && fee.TipPerGas.Cmp(a.Room[b.Chain].Price(p.Claim)) < 0 { // a carrier can outgrow its tip
		p.others += fee.Gas
	}
	return res, nil
}

// crowdedBy ends the bill at a transaction for which its block had no room.
func (a *attempt) crowdedBy(chain sequence.ChainID, tx *types.Transaction) {
	p := a.bill.on(chain)
	p.Claim = p.With(tx, params.TxGas, false)
	a.crowded, a.bill.partial = a.Room == nil || !a.bill.outgrows(a.Room), true
}

// recipientHas returns the balance of a block's fee recipient, or 0 if the attempt is not metered.
func (a *attempt) recipientHas(ctx context.Context, b *Block) (*big.Int, error) {
	if !a.Metered || b.FeeRecipient == (common.Address{}) {
		return common.Big0, nil
	}
	account, err := b.Session.Account(ctx, b.FeeRecipient)
	if err != nil {
		return nil, fmt.Errorf("reading the fee recipient's balance: %w", err)
	}
	return account.Balance, nil
}

// tip is that of the operator's transactions in a claim. Half a bundle has no budget, so it gets the least.
func (a *attempt) tip(chain sequence.ChainID, c room.Claim) *big.Int {
	switch {
	case a.Room == nil:
		return common.Big0
	case len(a.kept) > 0:
		return a.Room[chain].MinTip()
	}
	tip := a.Room[chain].Tip(c)
	if a.bill != nil && tip.Cmp(a.Room[chain].MinTip()) > 0 {
		p := a.bill.on(chain)
		p.dearTip, p.tippedFor = tip, c
	}
	return tip
}

// surcharge is what the operator's transaction of a step has tipped above its chain's minimum.
func (a *attempt) surcharge(step int) *big.Int {
	if a.Room == nil {
		return common.Big0
	}
	least := fees.For(a.fees[step].Gas, a.Room[a.steps[step].Chain].MinTip())
	return least.Sub(a.fees[step].Tip, least)
}

// tooDear is the failure of a bundle that could run if a block were not full.
func (a *attempt) tooDear(chain sequence.ChainID) *failure {
	a.crowded, a.bill.thrifty = true, true
	return noRoom(chain, dearRelays)
}

// cannotTip is tooDear if the relayer has lacked the ether for a full block's tip, and else nil.
func (a *attempt) cannotTip(chain sequence.ChainID, refusal error) *failure {
	if !lacksFunds(refusal) || a.bill.on(chain).dearTip == nil {
		return nil
	}
	a.bill.partial = true
	return a.tooDear(chain)
}

// payForRoom judges the bill of a bundle that has run. Half a bundle has to be completed.
func (a *attempt) payForRoom() error {
	if a.Room == nil || len(a.kept) > 0 {
		return nil
	}
	if f := a.bill.underpaid(a.Room); f != nil {
		return f
	}
	if f := a.bill.crowdedOut(a.Room); f != nil {
		a.crowded = true
		return f
	}
	return nil
}
