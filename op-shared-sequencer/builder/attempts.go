package builder

import (
	"cmp"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outlay"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// attempts is what bundles and wallets' transactions share in a draft: their budgets, and the record of what has run.
type attempts struct {
	draft    *draft
	relayGas *outcome.Budget // what the relayer may spend in the slot
	purse    *subsidy.Purse

	begun    int
	inBlocks map[common.Hash]bool                // bundles that are in the blocks already
	outcomes map[common.Hash]*bundlepool.Outcome // of those that have run
	names    map[bundlepool.Name]bool            // of bundles that were executed, which no other can replace any more
}

func newAttempts(d *draft, relayGas *outcome.Budget) *attempts {
	a := &attempts{
		draft: d, relayGas: relayGas, purse: d.Purse,
		inBlocks: map[common.Hash]bool{}, outcomes: map[common.Hash]*bundlepool.Outcome{}, names: map[bundlepool.Name]bool{},
	}
	if a.purse == nil {
		a.purse = d.Subsidy.Spendable(d.Slot)
	}
	for _, hash := range d.Ahead {
		a.inBlocks[hash] = true
		if e, ok := d.pool.Get(hash); ok {
			a.takeName(e)
		}
	}
	return a
}

func (a *attempts) takeName(e *bundlepool.Entry) {
	if n, ok := e.Name(); ok {
		a.names[n] = true
	}
}

// account is the one that pays for a bundle's relay steps, nil if it has none or nothing limits them. An
// intent's fee pays for its carriers.
func (a *attempts) account(e *bundlepool.Entry) *outcome.Account {
	i := slices.IndexFunc(e.Bundle.Items, func(it sequence.BundleItem) bool { return it.Relay() || it.Sync && a.draft.Relays.CapsCarriers })
	costsRelayer := i >= 0 && e.Bundle.Intent() == nil
	limited := a.draft.Relays.SlotGas > 0 && a.draft.Relays.SenderGas > 0
	if !costsRelayer || !limited {
		return nil
	}
	return &outcome.Account{Budget: a.relayGas, Sender: e.Payer(i), Item: i, Chain: e.Bundle.Items[i].Chain}
}

func (a *attempts) limits(e *bundlepool.Entry) limits {
	return limits{a.draft.Budget, a.account(e), a.purse}
}

// begin prepares a run of a bundle. While its brackets are hindered, transactions that call nobody still run.
func (a *attempts) begin(e *bundlepool.Entry, kept []Kept, at Attempt) *execution {
	a.begun++
	at.Slot, at.Blocks, at.Check, at.SyncChains, at.Version = a.draft.Slot, a.draft.blocks, a.draft.Check, a.draft.SyncChains, a.draft.Version
	at.Relayer, at.Refunds = a.draft.Relayer, a.draft.Refunds
	x := at.begin(e.Bundle, kept)
	x.work.CapsCarriers, x.measure = a.draft.Relays.CapsCarriers, e.Measure()
	if bundlepool.IsWalletTx(e.Bundle) {
		x.reorged = a.draft.pool.Reorged(e)
	}
	if e.Bundle.Syncs() && a.draft.Failsafe() {
		x.hindrance = failsafeIsOn()
	}
	return x
}

// keep adds a bundle that was included to the order.
func (a *attempts) keep(e *bundlepool.Entry, x *execution) {
	a.inBlocks[e.Hash] = true
	var ran outlay.Slot
	ran.NoteSteps(x.steps, x.Results, func(id sequence.ChainID) engine.Session { return x.Blocks[id].Session })
	ran.Draw(a.purse, x.steps)
	a.draft.Cost += e.Bundle.Terms.Cost()
	a.takeName(e)
	if _, led := sequence.Own(x.steps); led { // it stays a plain transaction, whose messages may be relayed
		a.draft.relays.Sent(x.steps[0].Chain, x.Results[0])
	}
	a.draft.add(x.Results, x.steps...)
}

// report notes the outcome of a bundle's last attempt.
func (a *attempts) report(e *bundlepool.Entry, x *execution, o *outcome.Outcome) {
	if report := o.Report(x.ranIn(o), x.items); a.outcomes[e.Hash] != nil {
		*a.outcomes[e.Hash] = *report
	} else {
		a.outcomes[e.Hash], a.draft.order.Bundles = report, append(a.draft.order.Bundles, Tried{e.Hash, report})
	}
}

// ranIn returns the slot of an attempt's outcome. A bundle that had nothing left to run was executed where its last part is.
func (x *execution) ranIn(o *outcome.Outcome) sequence.Slot {
	if o.Cause != outcome.Included || len(x.steps) > 0 || len(x.kept) == 0 {
		return x.Slot
	}
	return slices.MaxFunc(x.kept, func(a, b Kept) int { return cmp.Compare(a.Slot, b.Slot) }).Slot
}

func failsafeIsOn() *outcome.Outcome {
	return outcome.New(outcome.Hindered, 0, "it calls another chain, and the failsafe is on")
}
