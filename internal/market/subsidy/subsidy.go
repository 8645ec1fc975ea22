// Package subsidy bounds the ether that operators lose on carriers and relay steps. spec/policy.md#the-subsidy states the rule.
// It does no I/O.
//
// Tips do not reduce the loss: they go to a vault, whose owner could otherwise drain the relayers for free.
package subsidy

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// multiple is how many times its senders' fees work may cost while the budget is full. It falls with the budget: if it
	// were fixed, a 64th of the budget in fees would shut everybody out, at any tip.
	multiple = 64
	// held is how many seconds' worth a budget holds.
	held = 3600
)

// Purse has what is left of each home chain's budget in a slot. The zero value has no limit but the multiple.
type Purse struct {
	size  *big.Int
	spent map[sequence.ChainID]*big.Int // the numbers are replaced, never changed
}

// level is 1 of 1 without a limit.
func (p *Purse) level(home sequence.ChainID) (left, size *big.Int) {
	if p.size == nil {
		return common.Big1, common.Big1
	}
	if left = new(big.Int).Sub(p.size, cmp.Or(p.spent[home], common.Big0)); left.Sign() < 0 {
		left = common.Big0
	}
	return left, p.size
}

// Filled returns the fraction of a chain's budget that is left.
func (p *Purse) Filled(home sequence.ChainID) float64 {
	f, _ := new(big.Rat).SetFrac(p.level(home)).Float64()
	return f
}

// Allows returns the most that a bill's work may cost the operators. Only fees at home count, or another chain's owner could
// pay them to itself.
func (p *Purse) Allows(b *fees.Bill) *big.Int {
	left, size := p.level(b.Home)
	// Relay steps have their gas budgets. They need no fees while they leave nine tenths, which hardly raises anybody's price.
	if !b.Carried && (p.size == nil || fees.For(10, new(big.Int).Sub(left, b.Loss)).Cmp(fees.For(9, size)) >= 0) {
		return b.Loss
	}
	wei := fees.For(multiple, b.Fees)
	if wei.Div(wei.Mul(wei, left), size); p.size != nil && wei.Cmp(left) > 0 {
		return left
	}
	return wei
}

// ErrSpent says that no tip is enough.
var ErrSpent = errors.New("that is more than the operators' budget for this chain has left: try later, or pay for it by the router's tip()")

// Raise returns by how much the senders' tip per gas must rise for the operators to bear a bill's loss: at least, and with a
// margin for the next blocks. Error: ErrSpent.
func (p *Purse) Raise(b *fees.Bill) (least, enough *big.Int, _ error) {
	if b.Loss.Sign() <= 0 {
		return new(big.Int), new(big.Int), nil
	}
	left, size := p.level(b.Home)
	if p.size != nil && b.Loss.Cmp(left) > 0 {
		return nil, nil, fmt.Errorf("its carriers and relays cost %d wei, and %w", b.Loss, ErrSpent)
	}
	raise := func(quarters uint64) *big.Int {
		lacks := fees.CeilDiv(new(big.Int).Mul(b.Loss, fees.For(quarters, size)), fees.For(4*multiple, left))
		if lacks.Sub(lacks, b.Fees).Sign() <= 0 {
			return new(big.Int)
		}
		return fees.CeilDiv(lacks, new(big.Int).SetUint64(max(b.On(b.Home).Own, params.TxGas)))
	}
	return raise(4), raise(5), nil
}

// Draw takes a bill's loss from its home chain's budget, and returns how much that was. It is at most what the rule allows: so no
// leader drains the budget cheaply, nor does work that has repaid the relayer where voters cannot see it.
func (p *Purse) Draw(b *fees.Bill) *big.Int {
	if b.Home == 0 || b.Loss.Sign() <= 0 {
		return common.Big0
	}
	most := p.Allows(b)
	if !b.Carried && p.size != nil { // its leader may have had more left of the free tenth
		left, size := p.level(b.Home)
		free := new(big.Int).Sub(left, fees.CeilDiv(fees.For(9, size), big.NewInt(10)))
		most = slices.MaxFunc([]*big.Int{most, free}, (*big.Int).Cmp)
	}
	wei := slices.MinFunc([]*big.Int{b.Loss, most}, (*big.Int).Cmp)
	p.spend(b.Home, wei)
	return wei
}

func (p *Purse) spend(home sequence.ChainID, wei *big.Int) {
	if p.size != nil && wei.Sign() > 0 {
		p.spent[home] = new(big.Int).Add(cmp.Or(p.spent[home], common.Big0), wei)
	}
}

// refilled returns a copy that is so many seconds older.
func (p *Purse) refilled(seconds uint64) *Purse {
	later := &Purse{size: p.size, spent: map[sequence.ChainID]*big.Int{}}
	for home, spent := range p.spent {
		refill := fees.For(seconds, p.size)
		later.spend(home, refill.Sub(spent, refill.Div(refill, big.NewInt(held))))
	}
	return later
}

// Budget follows the agreed slots, so that all nodes quote alike. It is safe for concurrent use. A nil one has no limit.
type Budget struct {
	counted func(home sequence.ChainID, fees, loss *big.Int)

	mu   sync.Mutex
	slot sequence.Slot
	// known has the work whose results this node has seen. spendable also has the worst case of all other work.
	known, spendable *Purse
}

// New makes a full budget of so much ether a day for each chain; 0 is no limit. counted hears of all work that draws on it.
func New(daily float64, counted func(home sequence.ChainID, fees, loss *big.Int)) *Budget {
	var full Purse
	if daily > 0 {
		full.size, _ = big.NewFloat(max(daily*params.Ether*held/(24*3600), 1)).Int(nil)
	}
	return &Budget{counted: counted, known: full.refilled(0), spendable: full.refilled(0)}
}

// At returns what is left in a slot as far as this node knows, which is what it quotes by.
func (b *Budget) At(slot sequence.Slot) *Purse {
	if b == nil {
		return new(Purse)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.known.refilled(b.secondsUntil(slot))
}

// Spendable returns what is sure to be left in a slot, for a leader to draw on.
func (b *Budget) Spendable(slot sequence.Slot) *Purse {
	if b == nil {
		return new(Purse)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.spendable.refilled(b.secondsUntil(slot))
}

// secondsUntil is 0 for an earlier slot: slots go back after an L1 reorg.
func (b *Budget) secondsUntil(slot sequence.Slot) uint64 { return uint64(max(slot, b.slot) - b.slot) }

func (b *Budget) advance(slot sequence.Slot) {
	if seconds := b.secondsUntil(slot); seconds > 0 {
		b.known, b.spendable, b.slot = b.known.refilled(seconds), b.spendable.refilled(seconds), slot
	}
}

// Count takes agreed work, whoever has led.
func (b *Budget) Count(slot sequence.Slot, bill *fees.Bill) {
	if b == nil || bill.Home == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(slot)
	b.spendable.Draw(bill)
	b.counted(bill.Home, bill.Fees, b.known.Draw(bill))
}

// Reserve takes agreed work that this node could not run, by the most that it can have cost. That may be many times its cost, so
// it restrains this node as a leader, and raises no quote.
func (b *Budget) Reserve(slot sequence.Slot, worstCase *fees.Bill) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(slot)
	b.spendable.Draw(worstCase)
}

// SetFilled replaces this node's count of a chain's budget by the fraction that others have left.
func (b *Budget) SetFilled(slot sequence.Slot, home sequence.ChainID, filled float64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.known.size == nil {
		return
	}
	b.advance(slot)
	size := new(big.Float).SetInt(b.known.size)
	spent, _ := size.Mul(size, big.NewFloat(1-filled)).Int(nil)
	b.known.spent[home], b.spendable.spent[home] = spent, spent
}
