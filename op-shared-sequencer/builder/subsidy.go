package builder

import (
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
)

// The relay steps and brackets of bundles share the budgets of relay.Policy with plain relays. What a bundle's priority fees pay for does
// not count, so strangers who use up the budget do not shut a paying sender out.

// leastRelayGas is less than any relay uses.
const leastRelayGas = 50_000

// leastGasPrice values the budgets where gas is almost free. The L1 fee of one relay would exceed them there.
var leastGasPrice = big.NewInt(params.GWei / 100)

// asGas is what a relay takes from the budgets: the gas that its cost would buy on its chain, and at least what it has used.
func asGas(used uint64, cost *big.Int, b *Block, book *room.Book) uint64 {
	price := new(big.Int).Add(b.Session.Header().BaseFee, book.MinTip())
	if price.Cmp(leastGasPrice) < 0 {
		price = leastGasPrice
	}
	const most = 1 << 56 // so that sums do not overflow
	if gas := ceilDiv(cost, price); gas.IsUint64() {
		return min(max(used, gas.Uint64()), most)
	}
	return most
}

func ceilDiv(a, b *big.Int) *big.Int {
	q := new(big.Int).Add(a, b)
	return q.Div(q.Sub(q, common.Big1), b)
}

func (r *run) budgetsRelays() bool { return r.Relays.SlotGas > 0 && r.Relays.SenderGas > 0 }

// relaySender returns the account whose budget pays for a bundle's relays, and the first item with any; -1 if there is none.
// An intent's fee pays for its carriers.
func relaySender(e *bundlepool.Entry) (common.Address, int) {
	for i := range e.Bundle.Items {
		if it := &e.Bundle.Items[i]; (it.Relay() || it.Sync) && e.Bundle.Intent() == nil {
			return e.Payer(i), i
		}
	}
	return common.Address{}, -1
}

// lacksSubsidy says whether a bundle would need a budget that has run out in this slot.
func (r *run) lacksSubsidy(e *bundlepool.Entry) bool {
	sender, step := relaySender(e)
	spent := r.spendingIn(r.Slot)
	if step < 0 || (!spent.refusedAll && !spent.refused[sender]) {
		return false
	}
	return e.Bid.Cmp(fees.For(leastRelayGas, r.blocks[e.Bundle.Items[step].Chain].Session.Header().BaseFee)) <= 0
}

// subsidize takes the relays of a bundle that has run from the budgets, or fails it.
func (r *run) subsidize(e *bundlepool.Entry, a *attempt) error {
	sender, step := relaySender(e)
	if step < 0 || !r.budgetsRelays() || len(a.kept) > 0 { // half a bundle has to be completed
		return nil
	}
	gas := a.unpaidRelayGas(true)
	if gas == 0 {
		return nil
	}
	spent, most := r.spendingIn(r.Slot), min(r.Relays.SenderGas, r.Relays.SlotGas)
	first := !spent.refused[sender] // further ones beyond its own budget are the sender's fault
	fail := func(retry bool, format string, args ...any) error {
		reason := fmt.Sprintf("its relays cost as much as %d gas that its priority fees do not pay for, and ", gas) + fmt.Sprintf(format, args...) + ": raise those fees"
		return &failure{bundlepool.Failure{Item: step, Chain: e.Bundle.Items[step].Chain, Reason: reason, Blameless: retry && first}, retry}
	}
	switch {
	case gas > most && a.unpaidRelayGas(false) <= most:
		return a.tooDear(e.Bundle.Items[step].Chain)
	case gas > most:
		return fail(false, "this operator pays for %d", most)
	case spent.gas+gas > r.Relays.SlotGas:
		spent.refusedAll = true
		return fail(true, "the slot's budget for relays is used up")
	case spent.bySender[sender]+gas > r.Relays.SenderGas:
		spent.refused[sender] = true
		return fail(true, "the slot's budget for the relays of %s is used up", sender)
	}
	spent.gas += gas
	spent.bySender[sender] += gas
	return nil
}

// unpaidRelayGas is what the relays take from the budgets, as far as their cost exceeds the priority fees of the bundle's own
// transactions. surcharged counts what they have tipped because a block is full.
func (a *attempt) unpaidRelayGas(surcharged bool) (gas uint64) {
	cost, tips := new(big.Int), new(big.Int).Sub(&a.tipped, new(big.Int).SetUint64(a.rebate))
	for i := len(a.steps) - len(a.items); i < len(a.steps); i++ { // without the leading transaction
		st, fee := &a.steps[i], a.fees[i]
		if !st.Relay {
			tips.Add(tips, fee.Tip)
			continue
		}
		if !surcharged {
			fee.Total = new(big.Int).Sub(fee.Total, a.surcharge(i))
		}
		cost.Add(cost, fee.Total)
		gas += asGas(fee.Gas, fee.Total, a.Blocks[st.Chain], a.Room[st.Chain])
	}
	if tips.Sign() <= 0 {
		return gas
	}
	if tips.Cmp(cost) >= 0 {
		return 0
	}
	return ceilDiv(fees.For(gas, tips.Sub(cost, tips)), cost).Uint64()
}
