// Package outcome decides what comes of work that has run and is priced: it is included, waits with a cause, or has failed.
// spec/policy.md#full-blocks states the rule. It does no I/O.
package outcome

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Cause names an outcome. The zero value is none.
type Cause uint8

const (
	Included Cause = iota + 1
	Failed

	// Work that waits with one of these loses its place in the queue.
	Deferred // by its own nonce, fee cap, conditions or cold state
	NoTime
	Underpriced // for what it costs the operators

	// With these it keeps its place.
	NoRoom       // in a block, at its price
	NoChain      // a chain that it calls has no block for it
	SlotBudget   // of the relayer
	SenderBudget // likewise
	Hindered     // by anything else that another slot or leader may not meet
)

// Outcome is what has come of an attempt. Work that cannot run to its end returns it as an error.
type Outcome struct {
	Cause Cause
	bundlepool.Failure
	Needs // what would end a wait
	// SkipsSlot says that another try in this slot would run out of time too.
	SkipsSlot bool
}

// New makes an outcome that blames no item.
func New(cause Cause, chain sequence.ChainID, format string, args ...any) *Outcome {
	return &Outcome{Cause: cause, Failure: bundlepool.Failure{Item: -1, Chain: chain, Reason: fmt.Sprintf(format, args...), Blameless: cause >= NoRoom}}
}

// At blames an item, with its transaction and what that has returned, as far as it has them.
func (o *Outcome) At(item int, tx common.Hash, returned []byte) *Outcome {
	o.Item, o.TxHash, o.ReturnData = item, tx, returned
	return o
}

func (o *Outcome) Error() string { return o.Reason }

// Report is the outcome as the pool and the sender get it, with the transactions that have run.
func (o *Outcome) Report(slot sequence.Slot, items []bundlepool.ItemResult) *bundlepool.Outcome {
	result := bundlepool.BundleResult{Slot: slot, Items: items}
	if o.Cause == Included {
		return &bundlepool.Outcome{Kind: bundlepool.Execute, Result: result}
	}
	result.Failed = new(o.Failure)
	result.Failed.Ran = items
	if o.Cause == Failed {
		return &bundlepool.Outcome{Kind: bundlepool.Fail, Result: result}
	}
	return &bundlepool.Outcome{Kind: bundlepool.Retry, Result: result}
}

// Needs are the room that work waits for. They spare it further runs while it would not get that.
type Needs struct {
	Parts []fees.Part
	Offer *big.Int // nil if it has not run to its end
	// Ceilings are tips of the operator's transactions that it cannot bear.
	Ceilings map[sequence.ChainID]Tip
}

// Tip is what the operator's transactions tip for a claim.
type Tip struct {
	PerGas *big.Int
	For    room.Claim
}

// due returns what a part has to pay for its room.
func due(p *fees.Part, in room.Books) *big.Int {
	return fees.For(p.Own+p.Others, in[p.Chain].Price(p.Claim))
}

// Owes says whether the work has to pay for its room.
func (n Needs) Owes(in room.Books) bool {
	return slices.ContainsFunc(n.Parts, func(p fees.Part) bool { return due(&p, in).Sign() > 0 })
}

// Outgrow says whether no block would do. That is the work's fault, and the engine's refusal has the figures.
func (n Needs) Outgrow(in room.Books) bool {
	return in != nil && slices.ContainsFunc(n.Parts, func(p fees.Part) bool { return in[p.Chain].Outgrows(p.Claim) })
}

// Unmet says why the work gets no room now, nil if it does. No reason has an amount: the pool stores each new one.
func (n Needs) Unmet(in room.Books) *Outcome {
	for _, p := range n.Parts {
		switch book, most := in[p.Chain], n.Ceilings[p.Chain]; {
		case !book.Fits(p.Claim):
			return New(NoRoom, p.Chain, "it waits for room: the block has too little gas left, or its DA size limit is reached")
		case most.PerGas != nil && book.Tip(most.For).Cmp(most.PerGas) >= 0:
			return TipTooHigh(p.Chain, n.Ceilings)
		}
	}
	for _, p := range n.Parts { // what goes to another chain's vault may go to the sender's own
		if wei := due(&p, in); n.Offer != nil && wei.Sign() > 0 && p.Paid.Cmp(wei) < 0 {
			return New(NoRoom, p.Chain, "it waits for room: bundles have had their share of the block, and plain transactions pay more for the rest")
		}
	}
	return nil
}

// TipTooHigh is the outcome of work that could run if a block were not full.
func TipTooHigh(chain sequence.ChainID, tipped map[sequence.ChainID]Tip) *Outcome {
	o := New(NoRoom, chain, "it waits for room: the block is full, and its fees do not cover the tip that the operator's transactions then pay")
	o.Ceilings = tipped
	return o
}

// Terms are what work is held to, beside its bill. The zero value admits all.
type Terms struct {
	Books     room.Books // nil: it may take any room, and no tips are asked
	Oversized bool       // for what is left of the subblock
	// Fee is that of an intent, which has to cover the operator's transactions. nil for other work.
	Fee *big.Int
	// Account and Purse pay for them otherwise, in gas and in ether. nil: no limit.
	Account *Account
	Purse   *subsidy.Purse
	// Tipped is what they have tipped in full blocks.
	Tipped map[sequence.ChainID]Tip
	// Stopped is why the work has not run to its end, nil if it has.
	Stopped *Outcome
	// Time says who is to blame if that was for lack of time.
	Time Time
}

// Decide gives the outcome of work that has run.
func Decide(b *fees.Bill, t Terms) *Outcome {
	if t.Stopped != nil {
		o := *t.Stopped
		o.Parts = b.Parts
		if o.Cause == NoTime {
			t.Time.blame(&o)
		}
		return &o
	}
	o := t.coversOperator(b)
	if o == nil && t.Oversized {
		o = New(Hindered, 0, "the subblock had no room left for the bundle")
	}
	if o == nil && t.Books != nil {
		o = t.paysMinimum(b)
	}
	if o == nil && t.Books != nil {
		o = Needs{Parts: b.Parts, Offer: b.Paid}.Unmet(t.Books)
	}
	if o == nil {
		o = t.withinBudget(b)
	}
	if o == nil {
		o = t.withinSubsidy(b)
	}
	if o == nil {
		o = &Outcome{Cause: Included}
	}
	o.Parts, o.Offer = b.Parts, b.Paid
	return o
}

func (t Terms) coversOperator(b *fees.Bill) *Outcome {
	if t.Fee == nil || b.Loss.Sign() <= 0 {
		return nil
	}
	loss, o := t.withoutSurcharges(b, common.Big0)
	if o != nil {
		return o
	}
	return New(Failed, 0, "its fee is %d wei, and its transactions cost the operator %d wei more: raise it", t.Fee, loss)
}

// withoutSurcharges returns the loss if no block were full, or the outcome if that would be borne.
func (t Terms) withoutSurcharges(b *fees.Bill, borne *big.Int) (*big.Int, *Outcome) {
	loss := new(big.Int).Set(b.Loss)
	for _, p := range b.Parts {
		if loss.Sub(loss, p.Surcharge).Cmp(borne) <= 0 {
			return nil, TipTooHigh(p.Chain, t.Tipped)
		}
	}
	return loss, nil
}

func (t Terms) withinSubsidy(b *fees.Bill) *Outcome {
	drawsOnPurse := t.Purse != nil && t.Fee == nil && b.Home != 0
	if !drawsOnPurse || b.Loss.Cmp(t.Purse.Allows(b)) <= 0 {
		return nil
	}
	_, raise, err := t.Purse.Raise(b)
	if err == nil {
		err = fmt.Errorf("its carriers and relays cost the operators %d wei: raise its tip on chain %s by %d wei per gas", b.Loss, b.Home, raise)
	}
	if _, o := t.withoutSurcharges(b, t.Purse.Allows(b)); o != nil {
		o.Reason += "; " + err.Error()
		return o
	}
	return New(Underpriced, b.Home, "%v", err)
}

// paysMinimum holds each chain's part to that chain's minimum tip. Only a tip that a rebate has given back can be made up for on
// another chain. That buys no room: Unmet counts what each chain keeps.
func (t Terms) paysMinimum(b *fees.Bill) *Outcome {
	surplus := new(big.Int)
	var rebatedOn sequence.ChainID
	for _, p := range b.Parts {
		tip := t.Books.MinTip(p.Chain)
		least := fees.For(p.Own, tip)
		lacks := new(big.Int).Sub(least, p.Paid)
		surplus.Sub(surplus, lacks)
		if tip.Sign() == 0 || lacks.Sign() <= 0 {
			continue
		}
		if lacks.Cmp(p.Rebated) > 0 {
			return New(Failed, p.Chain, "it pays the sequencer %d wei, and the minimum tip asks for %d wei (%d wei per gas on chain %s): raise its priority fees there",
				p.Paid, least, tip, p.Chain)
		}
		rebatedOn = p.Chain
	}
	if rebatedOn != 0 && surplus.Sign() < 0 {
		return New(Failed, rebatedOn, "after its rebate it pays %d wei less than the minimum tips ask for: raise the payer's priority fees, on any chain", surplus.Neg(surplus))
	}
	return nil
}

func (t Terms) withinBudget(b *fees.Bill) *Outcome {
	a := t.Account
	if a == nil || b.Subsidy == 0 {
		return nil
	}
	cause := a.Admits(b.Subsidy)
	why := "the slot's budget for relays is used up"
	switch {
	case cause == Included:
		return nil
	case cause == Failed && a.Admits(b.LeastSubsidy) != Failed:
		return TipTooHigh(a.Chain, t.Tipped)
	case cause == Failed:
		why = fmt.Sprintf("this operator pays for %d", min(a.SlotGas, a.SenderGas))
	case cause == SenderBudget:
		why = fmt.Sprintf("the slot's budget for the relays of %s is used up", a.Sender)
	}
	o := New(cause, a.Chain, "its relays cost as much as %d gas that its priority fees do not pay for, and %s: raise those fees to %d wei in all", b.Subsidy, why, b.Loss)
	o.Item, o.Blameless = a.Item, o.Blameless && !a.refused[a.Sender] // further ones beyond its own budget are the sender's fault
	return o
}

// Budget is the gas that the relayer pays for in a slot, over all its subblocks. What a bundle's priority fees pay for does not
// count, so strangers who use it up do not shut a paying sender out.
type Budget struct {
	SlotGas, SenderGas uint64

	spent     uint64
	bySender  map[common.Address]uint64
	exhausted bool                    // a bundle did not fit
	refused   map[common.Address]bool // senders whose own part a bundle did not fit
}

// NewBudget makes one of which nothing is spent.
func NewBudget(slotGas, senderGas uint64) *Budget {
	return &Budget{SlotGas: slotGas, SenderGas: senderGas, bySender: map[common.Address]uint64{}, refused: map[common.Address]bool{}}
}

// Account is a sender's part of the budget, for the work whose first relay or carrier is an item on a chain.
type Account struct {
	*Budget
	Sender common.Address
	Item   int
	Chain  sequence.ChainID
}

// Admits says Included if there is so much gas left, Failed if no slot has it, and else which budget lacks it.
func (a *Account) Admits(gas uint64) Cause {
	switch {
	case gas > min(a.SlotGas, a.SenderGas):
		return Failed
	case a.spent+gas > a.SlotGas:
		return SlotBudget
	case a.bySender[a.Sender]+gas > a.SenderGas:
		return SenderBudget
	}
	return Included
}

// Note records the outcome of work with such a subsidy.
func (a *Account) Note(cause Cause, gas uint64) {
	switch cause {
	case Included:
		a.spent += gas
		a.bySender[a.Sender] += gas
	case SlotBudget:
		a.exhausted = true
	case SenderBudget:
		a.refused[a.Sender] = true
	}
}

// Exhausted says whether a bundle has not fitted, so that the sender's next one would not.
func (a *Account) Exhausted() bool { return a.exhausted || a.refused[a.Sender] }
