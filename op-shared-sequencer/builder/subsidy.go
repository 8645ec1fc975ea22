package builder

import (
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// The relay steps of bundles share the budgets of relay.Policy with plain relays. What a bundle's priority fees pay for does
// not count, so strangers who use up the budget do not shut a paying sender out.

// leastRelayGas is less than any relay uses.
const leastRelayGas = 50_000

func (r *run) budgetsRelays() bool { return r.Relays.SlotGas > 0 && r.Relays.SenderGas > 0 }

// relaySender returns the account whose budget pays for a bundle's relays, and the first relay step; -1 if there is none.
// An intent's fee pays for its carriers.
func relaySender(e *bundlepool.Entry) (common.Address, int) {
	for i := range e.Bundle.Items {
		if e.Bundle.Items[i].Relay() && e.Bundle.Intent() == nil {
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
	baseFee := r.blocks[e.Bundle.Items[step].Chain].Session.Header().BaseFee
	return e.Bid.Cmp(new(big.Int).Mul(baseFee, big.NewInt(leastRelayGas))) <= 0
}

// subsidize takes the relays of a bundle that has run from the budgets, or fails it.
func (r *run) subsidize(e *bundlepool.Entry, a *attempt) error {
	sender, step := relaySender(e)
	if step < 0 || !r.budgetsRelays() || len(a.kept) > 0 { // half a bundle has to be completed
		return nil
	}
	gas, err := a.unpaidRelayGas()
	if err != nil || gas == 0 {
		return err
	}
	fail := func(retry bool, format string, args ...any) error {
		reason := fmt.Sprintf("its relays use %d gas that its priority fees do not pay for, and ", gas) + fmt.Sprintf(format, args...) + ": raise those fees"
		return &failure{bundlepool.Failure{Item: step, Chain: e.Bundle.Items[step].Chain, Reason: reason}, retry}
	}
	spent, most := r.spendingIn(r.Slot), min(r.Relays.SenderGas, r.Relays.SlotGas)
	switch {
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

// unpaidRelayGas is the part of the relays' gas whose cost exceeds the priority fees of the bundle's own transactions.
func (a *attempt) unpaidRelayGas() (uint64, error) {
	gas, cost, tips := new(big.Int), new(big.Int), new(big.Int).Neg(new(big.Int).SetUint64(a.rebate))
	for i := len(a.steps) - len(a.items); i < len(a.steps); i++ { // without the leading transaction
		st, tx := &a.steps[i], new(types.Transaction)
		if err := tx.UnmarshalBinary(st.Transactions[0]); err != nil {
			return 0, &ChainError{st.Chain, fmt.Errorf("the engine included a transaction that cannot be decoded: %w", err)}
		}
		used, baseFee := new(big.Int).SetUint64(a.results[i][0].GasUsed), a.Blocks[st.Chain].Session.Header().BaseFee
		price, _ := tx.EffectiveGasTip(baseFee) // no error: it was included
		if st.Relay {
			gas.Add(gas, used)
			cost.Add(cost, used.Mul(used, price.Add(price, baseFee)))
		} else {
			tips.Add(tips, used.Mul(used, price))
		}
	}
	if tips.Sign() <= 0 {
		return gas.Uint64(), nil
	}
	if tips.Cmp(cost) >= 0 {
		return 0, nil
	}
	return gas.Div(gas.Mul(gas, tips.Sub(cost, tips)), cost).Uint64(), nil
}
