package outcome

import (
	"cmp"
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	chainA, chainB = sequence.ChainID(901), sequence.ChainID(902)
	baseFee        = params.GWei
	tenth          = 100_000 // of a block's gas
)

// block has ten tenths of gas, of which bundles have taken some. Plain transactions of a tenth each wait, and tip 10 wei.
type block struct {
	share, taken, waiting uint64
	minTip                int64
	stretch               bool
}

func (b block) open() *room.Book {
	m := &engine.Market{Gas: 10 * tenth, DA: 1 << 20, TxDA: 1 << 20, MinTip: big.NewInt(b.minTip)}
	m.Waiting = slices.Repeat([]engine.Bid{{Gas: tenth, DA: 100, Tip: big.NewInt(10)}}, int(b.waiting))
	book := room.Open(m, room.Terms{Share: cmp.Or(b.share, 50), Stretch: b.stretch}, nil)
	book.Take(room.Claim{Size: room.Size{room.Gas: b.taken * tenth}})
	return book
}

// ran is a transaction on chain A that has used so many tenths.
func ran(role fees.Role, tenths uint64, tip int64, with ...func(*fees.Tx)) fees.Tx {
	raw, _ := types.NewTx(&types.DynamicFeeTx{Gas: tenths * tenth, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(baseFee + tip)}).MarshalBinary()
	tx, err := fees.Ran(chainA, role, &engine.TxResult{Raw: raw, GasUsed: tenths * tenth}, big.NewInt(baseFee))
	if err != nil {
		panic(err)
	}
	for _, change := range with {
		change(&tx)
	}
	return tx
}

func onB(tx *fees.Tx)                        { tx.Chain = chainB }
func refunded(tx *fees.Tx)                   { tx.Tip = common.Big0 }
func pays(wei int64) func(*fees.Tx)          { return func(tx *fees.Tx) { tx.Transfer = big.NewInt(wei) } }
func repaid(wei int64) func(*fees.Tx)        { return func(tx *fees.Tx) { tx.Repaid = big.NewInt(wei) } }
func work(txs ...fees.Tx) []fees.Tx          { return txs }
func own(tenths uint64, tip int64) []fees.Tx { return work(ran(fees.Own, tenths, tip)) }

// The rule of spec/policy.md#full-blocks, and what else work has to pay for.
func TestDecide(t *testing.T) {
	full, shared := block{waiting: 20}, block{waiting: 20, taken: 5}
	const relayCost = tenth * baseFee
	for _, c := range []struct {
		name  string
		block block
		txs   []fees.Tx
		fee   int64     // of an intent
		spent [2]uint64 // tenths of the budget of 4, by others and by the sender, who has 2
		want  Cause
		why   string
	}{
		// 1. Bundles, envelopes, intents and relays go first within a share.
		{name: "within the share, for nothing", block: full, txs: own(5, 0)},
		{name: "the share is of the whole block", block: shared, txs: own(1, 0), want: NoRoom, why: "had their share"},
		{name: "a smaller share", block: block{waiting: 20, share: 20}, txs: own(3, 0), want: NoRoom},
		{name: "relays count", block: block{waiting: 20, taken: 4}, txs: work(ran(fees.Own, 1, 0), ran(fees.Operator, 1, 11)), want: NoRoom},

		// 2. Beyond it they must pay more per gas than the plain transactions that they displace.
		{name: "an equal tip", block: shared, txs: own(1, 10), want: NoRoom},
		{name: "a higher tip", block: shared, txs: own(1, 11)},
		{name: "a payment to the fee recipient", block: shared, txs: work(ran(fees.Own, 1, 0, pays(11*tenth)))},
		{name: "a wei less", block: shared, txs: work(ran(fees.Own, 1, 0, pays(11*tenth-1))), want: NoRoom},
		{name: "a payment on another chain", block: shared, txs: work(ran(fees.Own, 1, 0), ran(fees.Own, 1, 11, onB)), want: NoRoom},
		{name: "a payment that is taken back", block: shared, txs: work(ran(fees.Own, 1, 22), ran(fees.Own, 1, 0, pays(-1))), want: NoRoom},
		{name: "also by a public transaction", block: shared, txs: work(ran(fees.Own, 1, 22), ran(fees.Public, 1, 0, pays(-1))), want: NoRoom},
		{name: "a public transaction's tip is no payment", block: shared, txs: work(ran(fees.Public, 1, 100), ran(fees.Own, 1, 11)), want: NoRoom},
		{name: "nor is the operator's", block: shared, txs: work(ran(fees.Own, 1, 0), ran(fees.Operator, 1, 100)), want: NoRoom},
		{name: "no price buys room that is not there", block: block{taken: 8}, txs: own(3, 1000), want: NoRoom, why: "too little gas left"},

		// 3. Room that one side leaves goes to the other.
		{name: "what the mempool leaves", block: block{waiting: 3, taken: 5}, txs: own(2, 0)},
		{name: "and no more", block: block{waiting: 3, taken: 5}, txs: own(3, 0), want: NoRoom},
		{name: "all, if nobody else wants it", txs: own(10, 0)},

		// 4. Blocks alternate.
		{name: "in one, the last bundle overruns the share", block: block{waiting: 20, taken: 4, stretch: true}, txs: own(6, 0)},
		{name: "but none begins beyond it", block: block{waiting: 20, taken: 5, stretch: true}, txs: own(1, 0), want: NoRoom},
		{name: "in the next it does not", block: block{waiting: 20, taken: 4}, txs: own(2, 0), want: NoRoom},
		{name: "and the mempool's first transaction has room", block: full, txs: own(10, 1000), want: NoRoom},

		// The chain's minimum tip.
		{name: "at the minimum", block: block{minTip: 5}, txs: own(1, 5)},
		{name: "below it", block: block{minTip: 5}, txs: own(1, 4), want: Failed, why: "pays the sequencer 400000 wei, and the minimum tip asks for 500000 wei"},
		{name: "paid on another chain", block: block{minTip: 5}, txs: work(ran(fees.Own, 1, 4), ran(fees.Own, 1, 100, onB)), want: Failed, why: "on chain 901"},
		{name: "a public transaction has paid its own", block: block{minTip: 5}, txs: work(ran(fees.Public, 1, 5), ran(fees.Own, 1, 5))},
		{name: "unless it has not", block: block{minTip: 5}, txs: work(ran(fees.Public, 1, 4), ran(fees.Own, 1, 5)), want: Failed},

		// A rebate from another chain.
		{name: "gives a public tip back", block: block{minTip: 5}, txs: work(ran(fees.Public, 1, 5, refunded), ran(fees.Own, 1, 100, onB))},
		{name: "or a private one", block: block{minTip: 5}, txs: work(ran(fees.Own, 1, 5, refunded), ran(fees.Own, 1, 100, onB))},
		{name: "if its payer makes up for it", block: block{minTip: 5}, txs: work(ran(fees.Public, 1, 50, refunded), ran(fees.Own, 1, 49, onB)), want: Failed, why: "on any chain"},
		{name: "as on one chain", block: block{minTip: 5}, txs: work(ran(fees.Own, 1, 5, refunded), ran(fees.Own, 1, 9)), want: Failed, why: "100000 wei less"},
		{name: "its target has to offer the minimum", block: block{minTip: 5}, txs: work(ran(fees.Own, 1, 4, refunded), ran(fees.Own, 1, 100, onB)), want: Failed, why: "on chain 901"},
		{name: "and pays for no other transaction", block: block{minTip: 5}, txs: work(ran(fees.Own, 1, 50, refunded), ran(fees.Own, 1, 4), ran(fees.Own, 1, 100, onB)), want: Failed, why: "on chain 901"},
		{name: "nor does a public one", block: block{minTip: 5}, txs: work(ran(fees.Public, 1, 50, refunded), ran(fees.Own, 1, 4), ran(fees.Own, 1, 100, onB)), want: Failed, why: "on chain 901"},
		{name: "it buys no room", block: block{minTip: 5, waiting: 20, taken: 5}, txs: work(ran(fees.Own, 1, 50, refunded), ran(fees.Own, 1, 1000, onB)), want: NoRoom},

		// The relayer's budget.
		{name: "within the sender's part", txs: work(ran(fees.Operator, 2, 0))},
		{name: "more than any slot has", txs: work(ran(fees.Operator, 3, 0)), want: Failed, why: "this operator pays for 200000"},
		{name: "only by a full block's tip", txs: work(ran(fees.Operator, 2, baseFee)), want: NoRoom, why: "do not cover the tip"},
		{name: "the sender has had its part", spent: [2]uint64{0, 2}, txs: work(ran(fees.Operator, 1, 0)), want: SenderBudget},
		{name: "others have had the rest", spent: [2]uint64{4, 0}, txs: work(ran(fees.PlainRelay, 1, 0)), want: SlotBudget},
		{name: "what tips cover does not count", spent: [2]uint64{4, 0}, txs: work(ran(fees.Own, 1, baseFee), ran(fees.Operator, 1, 0))},
		{name: "nor what the router repays", spent: [2]uint64{4, 0}, txs: work(ran(fees.Operator, 1, 0, repaid(relayCost)))},

		// An intent's fee covers its carriers.
		{name: "exactly", fee: relayCost, txs: work(ran(fees.Operator, 1, 0, repaid(relayCost)))},
		{name: "a wei short", fee: 1, txs: work(ran(fees.Operator, 1, 0, repaid(relayCost-1))), want: Failed, why: "cost the operator 1 wei more"},
		{name: "short of a full block's tip", fee: relayCost, txs: work(ran(fees.Operator, 1, 11, repaid(relayCost))), want: NoRoom, why: "do not cover the tip"},
	} {
		t.Run(c.name, func(t *testing.T) {
			budget := NewBudget(4*tenth, 2*tenth)
			terms := Terms{Books: room.Books{chainA: c.block.open(), chainB: block{}.open()}, Account: &Account{Budget: budget}}
			(&Account{Budget: budget, Sender: common.Address{1}}).Note(Included, c.spent[0]*tenth)
			terms.Account.Note(Included, c.spent[1]*tenth)
			if c.fee > 0 {
				terms.Fee, terms.Account = big.NewInt(c.fee), nil
			}
			o := Decide(fees.Price(&fees.Work{Txs: c.txs}, terms.Books), terms)
			require.Equal(t, cmp.Or(c.want, Included), o.Cause, o.Reason)
			require.Contains(t, o.Reason, c.why)
			require.Equal(t, c.want >= NoRoom, o.Blameless, "work that waits for room keeps its place")
			if c.want == NoRoom && c.why != "do not cover the tip" {
				require.Equal(t, o.Reason, o.Unmet(terms.Books).Reason, "its needs tell that without a run")
				require.Nil(t, o.Unmet(room.Books{chainA: block{}.open(), chainB: block{}.open()}), "an empty block ends the wait")
			}
		})
	}
}

func TestBlameForTime(t *testing.T) {
	type blame struct{ blameless, timeout, skipsSlot bool }
	for name, c := range map[string]struct {
		had  Time
		want blame
	}{
		"a fair share":                    {Time{Fair: true}, blame{timeout: true}},
		"also after others":               {Time{Fair: true, AfterOthers: true}, blame{timeout: true}},
		"less, after others":              {Time{AfterOthers: true}, blame{blameless: true}},
		"less, by itself":                 {Time{}, blame{}},
		"nothing has run":                 {Time{Unbegun: true}, blame{blameless: true}},
		"what others left of overtime":    {Time{OnlyOvertime: true}, blame{blameless: true}},
		"all the overtime":                {Time{AllOvertime: true}, blame{timeout: true, skipsSlot: true}},
		"all the overtime of a late slot": {Time{AllOvertime: true, BeganLate: true}, blame{skipsSlot: true}},
	} {
		o := Decide(new(fees.Bill), Terms{Stopped: New(NoTime, chainA, "late"), Time: c.had})
		require.Equal(t, c.want, blame{o.Blameless, o.Timeout, o.SkipsSlot}, name)
		reverted := New(Failed, chainA, "reverted")
		require.Equal(t, reverted, Decide(new(fees.Bill), Terms{Stopped: reverted, Time: c.had}), name)
	}
	require.NotEqual(t, bundlepool.Execute, new(Outcome).Report(1, nil).Kind, "an outcome that nobody has decided")
}
