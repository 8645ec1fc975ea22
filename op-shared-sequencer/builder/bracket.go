package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// bracket runs an item whose transaction may call other chains.
func (a *attempt) bracket(ctx context.Context, index int, it *sequence.BundleItem) error {
	subject, err := synccall.Signed(it.Chain, it.Transaction)
	if err != nil || !a.Blocks[it.Chain].Synchronous {
		return a.transaction(ctx, index, it, it.Transaction)
	}
	account, err := a.Blocks[it.Chain].Session.Account(ctx, subject.Tx.From)
	if err != nil {
		return &ChainError{it.Chain, fmt.Errorf("reading the nonce of %s: %w", subject.Tx.From, err)}
	}
	if account.Nonce != subject.Nonce { // the engine refuses it, for no gas
		return a.transaction(ctx, index, it, it.Transaction)
	}
	from := synccall.Simulator
	if a.Relayer != nil {
		from = a.Relayer.Address()
	}
	d, first := a.discovery(subject, index, from, uint64(it.Chain)), len(a.steps)
	if err = d.Run(ctx); err == nil {
		err = a.runBracket(ctx, d, index, it)
	} else if abort, ok := errors.AsType[*synccall.Abort](err); ok && it.MayRevert {
		err = a.revertAlone(ctx, index, it, abort)
	}
	if abort, ok := errors.AsType[*synccall.Abort](err); ok {
		f := aborted(index, abort)
		f.TxHash = d.Plan.Digest
		return f
	}
	// The blocks pay for the runs that a plan needs. A search could do far more for a transaction that ends up cheap.
	paid := uint64(emptyBracketGas)
	for _, res := range a.results[first:] {
		paid += res[0].GasUsed
	}
	if len(a.steps) > first+1 {
		paid *= uint64(len(d.Plan.Tape)) + 2
	}
	a.vain[index] = d.Work - min(d.Work, paid)
	return err
}

// emptyBracketGas is more than the carriers of a search's first run use.
const emptyBracketGas = 150_000

// runBracket runs a transaction with the plan that was found.
func (a *attempt) runBracket(ctx context.Context, d *synccall.Discovery, index int, it *sequence.BundleItem) error {
	if len(d.Plan.Tape) == 0 {
		return a.transaction(ctx, index, it, it.Transaction)
	}
	first := len(a.steps)
	gained, err := a.carry(ctx, d, index, it)
	if err != nil {
		return err
	}
	for i := first; i < len(a.steps); i++ {
		if a.steps[i].Carrier {
			gained.Add(gained, a.fees[i].Total)
		}
	}
	if gained.Sign() < 0 {
		return &synccall.Abort{Chain: uint64(it.Chain), Reason: "the router has not repaid the operator's advance"}
	}
	a.tipped.Add(&a.tipped, gained)
	return nil
}

// revertAlone gets a transaction without a plan its receipt. One that catches the router's revert would do half of its work.
func (a *attempt) revertAlone(ctx context.Context, index int, it *sequence.BundleItem, abort *synccall.Abort) error {
	if err := a.transaction(ctx, index, it, it.Transaction); err != nil {
		return err
	}
	if a.results[len(a.results)-1][0].Succeeded() {
		return abort
	}
	item := &a.items[len(a.items)-1]
	item.RevertReason, item.ReturnData = abort.Explain(bundlepool.RevertReason), abort.Data
	return nil
}

// reach makes a chain that a transaction calls one of the bundle's.
func (a *attempt) reach(ctx context.Context, id uint64) (synccall.Place, error) {
	chain := sequence.ChainID(id)
	if !slices.Contains(a.SyncChains, chain) {
		return synccall.Place{}, synccall.ErrNotOptedIn
	}
	if err := cmp.Or(a.hindrance, a.canCarry()); err != nil {
		return synccall.Place{}, err
	}
	if !slices.Contains(a.bill.chains(), chain) {
		a.bill.parts = append(a.bill.parts, part{chain: chain})
		if err := a.enter(ctx, chain); err != nil {
			return synccall.Place{}, err
		}
	}
	return a.place(chain), nil
}

func (a *attempt) enter(ctx context.Context, chain sequence.ChainID) error {
	if a.Enter != nil {
		if err := a.Enter(ctx, chain); err != nil {
			return err
		}
	}
	if b := a.Blocks[chain]; b == nil || b.L1Origin != a.points[0].block.L1Origin {
		a.absent = true
		return waits(uint64(chain), "it calls chain %s, which has no block in this slot, or one with another L1 origin", chain)
	}
	if f := a.atRisk(a.bill.chains()); f != nil {
		return f
	}
	return a.savepoints(ctx, chain)
}

// torn says whether only a part of some bracket is among what is kept of a bundle.
func torn(b *sequence.Bundle, kept []Kept) bool {
	for i, it := range b.Items {
		if !it.Sync {
			continue
		}
		of := slices.DeleteFunc(slices.Clone(kept), func(k Kept) bool { return k.Item != i })
		own := slices.IndexFunc(of, func(k Kept) bool { return k.TxHash == crypto.Keccak256Hash(it.Transaction) })
		// The logs of open execute the joins.
		whole := own == 0 && len(of) == 1 || own == sequence.BracketUser && len(of) == sequence.BracketJoins+len(of[sequence.BracketOpen].Logs)
		if len(of) > 0 && !whole {
			return true
		}
	}
	return false
}

// hindrance says why the leader brackets none of a bundle's transactions now. Those that call nobody still run.
func (r *run) hindrance(e *bundlepool.Entry) error {
	switch {
	case !e.Bundle.Syncs():
	case r.Failsafe():
		return waits(0, "it calls another chain, and the failsafe is on")
	case r.lacksSubsidy(e):
		return waits(0, "the slot's budget for relays is used up: raise its priority fees")
	}
	return nil
}

// noteHindered spares a bundle the same search in every subblock, if it has had to wait through no fault of its own.
func (r *run) noteHindered(e *bundlepool.Entry, at *Attempt, f *bundlepool.Failure) {
	if f == nil || !f.Blameless || at.crowded || !e.Bundle.Syncs() {
		return
	}
	at.hindered, at.bill.partial, r.bills[e.Hash] = true, true, at.bill
	if !at.absent {
		at.bill.hinderedIn = r.Slot
	}
}
