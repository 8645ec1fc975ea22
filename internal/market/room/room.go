// Package room divides a block between plain transactions and the work that goes ahead of them: bundles, envelopes, intents
// and relays. spec/policy.md#full-blocks states the rule. It does no I/O.
package room

import (
	"math"
	"math/big"
	"math/bits"
	"slices"
	"sort"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// What is scarce. The DA footprint is a multiple of the DA bytes, and so only another limit of them.
const (
	Gas = iota
	DA
)

// Size is an amount of each scarce thing.
type Size [2]uint64

// Plus returns the sum.
func (s Size) Plus(o Size) Size { return Size{s[Gas] + o[Gas], s[DA] + o[DA]} }
func (s Size) minus(o Size) Size {
	return Size{s[Gas] - min(s[Gas], o[Gas]), s[DA] - min(s[DA], o[DA])}
}
func (s Size) within(o Size) bool { return s[Gas] <= o[Gas] && s[DA] <= o[DA] }

// Claim is what one piece of work needs of one block.
type Claim struct {
	Size
	// Peak is the gas that has to be free: a transaction needs room for its limit, whatever it then uses.
	Peak   uint64
	TxDA   uint64 // of its largest transaction
	Relays int    // its transactions that the operator signs
}

// With returns the claim with one more transaction, which runs so much gas.
func (c Claim) With(tx *types.Transaction, gas uint64, relay bool) Claim {
	da := tx.RollupCostData().EstimatedDASize().Uint64()
	if relay {
		c.Relays++
	}
	return c.Then(Claim{Size: Size{gas, da}, Peak: tx.Gas(), TxDA: da})
}

// Then returns the claim of this work followed by some more.
func (c Claim) Then(next Claim) Claim {
	return Claim{c.Plus(next.Size), max(c.Peak, c.Size[Gas]+next.Peak), max(c.TxDA, next.TxDA), c.Relays + next.Relays}
}

// Kind says how a transaction has come into its block.
type Kind uint8

const (
	Plain Kind = iota
	Bundled
	Relay      // of a bundle, or a carrier
	PlainRelay // of a plain transaction's message
)

// Terms are a block's part of the rule.
type Terms struct {
	Share uint64 // percent
	// Stretch lets the last piece of work end beyond the share. Otherwise the first plain transaction has room even within
	// it. Blocks alternate, so that neither side's largest work starves.
	Stretch bool
}

// Stretches says whether a block has Terms.Stretch. Chains that count from one origin stretch together where they meet.
func Stretches(time, origin, blockTime uint64) bool {
	period := 2 * blockTime
	return (time+period-origin%period)%period < blockTime
}

// Book keeps the room of an open block. The numbers that it returns must not be changed.
type Book struct {
	terms   Terms
	whole   Size   // what deposits leave
	mostGas uint64 // what the first of them leaves, which every block has
	txDA    uint64
	minTip  *big.Int
	first   Size    // of the plain transaction that a fill would begin with
	demand  []level // descending by tip

	used, ahead   Size
	growth        Size // of sealed work
	plain, relays int
	relayed       bool // a plain message
	served        bool
}

// Books are those of a slot's blocks.
type Books map[sequence.ChainID]*Book

// MinTip is that of a chain, or 0 without books.
func (b Books) MinTip(chain sequence.ChainID) *big.Int {
	if b == nil {
		return common.Big0
	}
	return b[chain].minTip
}

// level is a waiting transaction's tip, and the room that it takes together with all better ones.
type level struct {
	tip *big.Int
	sum Size
}

// Open begins a book. kinds are those of the block's last transactions; any before them are deposits or plain.
func Open(m *engine.Market, terms Terms, kinds []Kind) *Book {
	b := &Book{terms: terms, whole: Size{m.Gas, m.DA}, mostGas: m.Gas, txDA: m.TxDA, minTip: common.Big0}
	if m.MinTip.Cmp(common.Big1) > 0 { // op-geth's default is 1 wei, and it accepts no less
		b.minTip = m.MinTip
	}
	for i, tx := range m.Included {
		size := Size{tx.Gas, tx.DA}
		switch at := i - len(m.Included) + len(kinds); {
		case tx.DA == 0: // a deposit
			b.whole = b.whole.minus(size)
			if i == 0 {
				b.mostGas = b.whole[Gas]
			}
		case at < 0 || kinds[at] == Plain:
			b.used = b.used.Plus(size)
			b.plain++
		case kinds[at] == PlainRelay:
			b.TakeRelay(Claim{Size: size, Relays: 1})
		case kinds[at] == Relay:
			b.Take(Claim{Size: size, Relays: 1})
		default:
			b.Take(Claim{Size: size})
		}
	}
	if len(m.Waiting) > 0 {
		b.first = Size{m.Waiting[0].Gas, m.Waiting[0].DA}
	}
	var sum Size
	for _, tx := range slices.SortedStableFunc(slices.Values(m.Waiting), func(x, y engine.Bid) int { return y.Tip.Cmp(x.Tip) }) {
		sum = sum.Plus(Size{tx.Gas, tx.DA})
		b.demand = append(b.demand, level{tx.Tip, sum})
	}
	return b
}

// Unbounded returns a book that asks for nothing but a minimum tip.
func Unbounded(minTip *big.Int) *Book {
	return Open(&engine.Market{Gas: math.MaxInt64, DA: math.MaxInt64, TxDA: math.MaxInt64, MinTip: minTip}, Terms{}, nil)
}

// Next returns the book of the following block, if the same transactions wait for that.
func (b *Book) Next() *Book {
	return &Book{terms: Terms{b.terms.Share, !b.terms.Stretch}, whole: b.whole, mostGas: b.mostGas, txDA: b.txDA, minTip: b.minTip, first: b.first, demand: b.demand}
}

// Served notes that a fill has taken all that it could, so no room is kept for what still waits.
func (b *Book) Served() { b.served = true }

// Take notes that work is in the block.
func (b *Book) Take(c Claim) {
	b.used = b.used.Plus(c.Size)
	b.ahead = b.ahead.Plus(c.Size)
	b.relays += c.Relays
}

// TakeRelay is Take for the relay of a plain message.
func (b *Book) TakeRelay(c Claim) {
	b.Take(c)
	b.relayed = true
}

// MinTip is the least tip that the chain's owner has set, or 0.
func (b *Book) MinTip() *big.Int { return b.minTip }

func (b *Book) free() Size { return b.whole.minus(b.used) }

func (b *Book) share(of int) uint64 {
	high, low := bits.Mul64(b.whole[of], min(b.terms.Share, 100))
	part, _ := bits.Div64(high, low, 100)
	return part
}

// fitting counts the best waiting transactions that an amount of one thing is enough for.
func (b *Book) fitting(of int, amount uint64) int {
	return sort.Search(len(b.demand), func(i int) bool { return b.demand[i].sum[of] > amount })
}

// outbid returns the tip that beats all waiting transactions for which an amount is not enough, or 0.
func (b *Book) outbid(of int, amount uint64) *big.Int {
	if n := b.fitting(of, amount); n < len(b.demand) {
		return new(big.Int).Add(b.demand[n].tip, common.Big1)
	}
	return common.Big0
}

// Outgrows says whether work needs more gas than an empty block has.
func (b *Book) Outgrows(c Claim) bool { return c.Peak > b.mostGas }

// Fits says whether work can have room at any price.
func (b *Book) Fits(c Claim) bool {
	return c.within(b.free()) && c.Peak <= b.free()[Gas] && c.TxDA <= b.txDA && b.sparesFirst(c.Size)
}

func (b *Book) sparesFirst(s Size) bool {
	return b.served || b.terms.Stretch || !b.first.within(b.free()) || b.first.within(b.free().minus(s))
}

// Price returns the wei per gas that work has to pay for the plain transactions that it displaces, or 0.
func (b *Book) Price(c Claim) *big.Int {
	price := common.Big0
	for of, left := range b.free().minus(c.Size) {
		shared := b.ahead[of]+c.Size[of] <= b.share(of) || b.terms.Stretch && b.ahead[of] < b.share(of)
		if !shared && !b.served {
			price = higher(price, b.outbid(of, left))
		}
	}
	return price
}

// Sealed is work whose payment nobody knows yet, and which may grow beyond its declared size.
type Sealed struct{ Declared, Growth Size }

// claim has no more gas than a block: an envelope declares that of all its chains together.
func (b *Book) claim(s Sealed) Claim {
	return Claim{Size: Size{min(s.Declared[Gas], b.whole[Gas]), s.Declared[DA]}}
}

// AdmitsSealed says whether such work has room without outbidding anybody.
func (b *Book) AdmitsSealed(s Sealed) bool {
	c := b.claim(s)
	return b.Fits(c) && b.Price(c).Sign() == 0 && b.sparesFirst(c.Plus(s.Growth).Plus(b.growth))
}

// TakeSealed notes that it will run.
func (b *Book) TakeSealed(s Sealed) {
	b.Take(b.claim(s))
	b.growth = b.growth.Plus(s.Growth)
}

// Tip returns that of the operator's transactions in a claim.
//
// After a block without spare gas, stock nodes suggest a little more than its median tip. So there only a few relays may tip less
// than what waits: one, or a quarter of the number of plain transactions.
func (b *Book) Tip(c Claim) *big.Int {
	tip, left := higher(b.minTip, b.Price(c)), b.free().minus(c.Size)[Gas]
	if b.relays+c.Relays > max(1, (b.plain+b.fitting(Gas, left))/4) {
		return higher(tip, b.outbid(Gas, left))
	}
	return tip
}

// ExemptsRelay says that the next relay of a plain message need not outbid anybody. Bundles run earlier, and may always have taken the share.
func (b *Book) ExemptsRelay() bool { return b.terms.Stretch && !b.relayed }

// Suggest returns a tip with which work gets into an empty block even if others take the share, and needs half of the rest.
func (b *Book) Suggest() *big.Int {
	tip := b.winning()
	margin := new(big.Int).Div(tip, big.NewInt(10)) // as stock nodes add
	return higher(b.minTip, margin.Add(margin, tip))
}

// Match returns the tip that Suggest outbids. Wallets that pay it cannot raise it.
func (b *Book) Match() *big.Int { return higher(b.minTip, new(big.Int).Sub(b.winning(), common.Big1)) }

func (b *Book) winning() *big.Int {
	tip := common.Big0
	for of, whole := range b.whole {
		tip = higher(tip, b.outbid(of, max((whole-b.share(of))/2, whole/8))) // or a single transaction would set the price
	}
	return tip
}

func higher(a, b *big.Int) *big.Int {
	if a.Cmp(b) < 0 {
		return b
	}
	return a
}
