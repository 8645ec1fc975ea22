package builder

import (
	"errors"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fullpool"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outlay"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Agreed is a subblock that operators have agreed on, with those who are to learn of it.
type Agreed struct {
	Subblock *sequence.Subblock
	Slot     []*sequence.Subblock // all of its slot so far
	Order    *Order               // nil if another operator led
	// Ran returns the results of the slot's transactions, as far as this operator has them.
	Ran     func() map[common.Hash]bundlepool.Ran
	Bundles Outcomes
	Results [][]engine.TxResult // of each step; nil if this operator has not run the subblock
	Credit  *credit.Book
	// Subsidy is nil if the caller counts the slot itself, as one must that builds ahead of the agreement. See Task.Purse.
	Subsidy *subsidy.Budget
	// Sessions are those that have given the Results. They may have ended.
	Sessions map[sequence.ChainID]engine.Session
	Log      log.Logger
}

// Counts says what came of the work that senders wait for. What is put off is tried again.
type Counts struct{ Executed, Failed, PutOff int }

// Outcomes is the bundle pool, as far as it learns what was agreed on.
type Outcomes interface {
	// Agreed tells which bundles were executed in a slot by others.
	Agreed(subblocks []*sequence.Subblock, ran map[common.Hash]bundlepool.Ran) []common.Hash
	// Done tells what became of a bundle that this operator executed, or tried to.
	Done(hash common.Hash, o bundlepool.Outcome) error
	Get(hash common.Hash) (*bundlepool.Entry, bool)
}

func (a *Agreed) reportBundles(counts *Counts) {
	others := a.Subblock.Steps // whose bundles this operator has not taken from its pool
	var tried []Tried
	if a.Order != nil {
		others = others[:a.Subblock.Decrypted()]
		tried = slices.Concat(a.Order.Waiting, a.Order.Bundles)
	}
	if a.Order != nil && a.Order.agreed != nil {
		a.Order.agreed.Store(true)
	}
	untold := false // the pool has refused the result of a bundle that has run all the same
	for _, t := range tried {
		err := a.Bundles.Done(t.Hash, *t.Outcome)
		if errors.Is(err, bundlepool.ErrNotPending) { // it was cancelled, or could not run any more
			a.Log.Debug("Bundle ended while it was tried", "bundle", t.Hash, "slot", a.Subblock.Slot, "err", err)
		} else if err != nil {
			a.Log.Warn("Outcome of a bundle was not taken", "bundle", t.Hash, "slot", a.Subblock.Slot, "err", err)
			untold = untold || t.Outcome.Kind == bundlepool.Execute
		}
		switch t.Outcome.Kind {
		case bundlepool.Execute:
			counts.Executed++
		case bundlepool.Retry:
			counts.PutOff++
		case bundlepool.Fail:
			counts.Failed++
		}
	}
	if executed := len(slices.Collect((&sequence.Subblock{Steps: others}).Bundles())); executed > 0 || untold {
		a.Bundles.Agreed(a.Slot, a.Ran())
		counts.Executed += executed
	}
	a.reportCarried()
	a.earn()
	a.subsidize()
}

// reportCarried tells the pool of all intents that were executed, whoever has carried them.
func (a *Agreed) reportCarried() {
	carried := map[common.Hash]bundlepool.ItemResult{}
	noteCarried(carried, a.Subblock.Steps, a.Results)
	if len(carried) > 0 {
		fullpool.ForOutcomes(a.Bundles).Carried(a.Subblock.Slot, carried)
	}
}

// earn gives the senders of the subblock's bundles credit for the gas that these have used, and wallets their tickets.
func (a *Agreed) earn() {
	if a.Credit == nil || a.Results == nil {
		return
	}
	for w := range sequence.Works(a.Subblock.Steps) {
		e, ok := a.Bundles.Get(w.Steps[0].Bundle)
		if !ok || w.Kind != sequence.BundleStep {
			continue
		}
		paid := credit.Work{}
		for _, r := range slices.Concat(a.Results[w.First : w.First+len(w.Steps)]...) {
			if sender, ok := e.SenderOf(r.Hash); ok { // the operator has paid for relays
				paid[sender] += r.GasUsed
			}
		}
		a.Credit.Earn(paid)
		if home := a.Sessions[e.Bundle.Items[0].Chain]; home != nil && isUnmarkedWalletTx(e) {
			a.Credit.Paid(walletOf(e), effectiveTip(e.Transactions[0], home.Header().BaseFee))
		}
	}
}

// subsidize counts what the subblock's bundles have cost its leader.
func (a *Agreed) subsidize() {
	if a.Subsidy == nil || a.Results == nil {
		return
	}
	var ran outlay.Slot
	ran.NoteSteps(a.Subblock.Steps, a.Results, func(id sequence.ChainID) engine.Session { return a.Sessions[id] })
	ran.Count(a.Subsidy, a.Subblock)
}
