package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// intent finds an intent's plan, and runs its carriers.
func (a *attempt) intent(ctx context.Context, in *intent.Intent) error {
	if len(a.kept) > 0 {
		return waits(0, tornApart)
	}
	if err := a.canCarry(); err != nil {
		return err
	}
	for _, id := range in.Chains {
		if !a.Blocks[sequence.ChainID(id)].Synchronous {
			return waits(id, "chain %d has not opted in to synchronous calls", id)
		}
	}
	d := a.discovery(synccall.Subject{Intent: in}, 0, a.Relayer.Address(), in.Chains...)
	if err := d.Run(ctx); err != nil {
		return explained(in, err)
	}
	gained, err := a.carry(ctx, d, 0, nil)
	for place := 0; place < len(a.steps) && err == nil; place++ {
		err = synccall.CheckOperations(in.Chains[place], a.results[place][0].Logs)
	}
	if err != nil || gained.Sign() >= 0 {
		return explained(in, err)
	}
	for place := range a.steps {
		if gained.Add(gained, a.surcharge(place)).Sign() >= 0 {
			return a.tooDear(a.steps[place].Chain)
		}
	}
	return &failure{Failure: bundlepool.Failure{Item: -1, Reason: fmt.Sprintf("its fee is %d wei, and its transactions cost the operator %d wei more: raise it",
		cmp.Or(in.Fee, common.Big0), gained.Neg(gained))}}
}

// explained makes a failure of an abort, and returns other errors as they are.
func explained(in *intent.Intent, err error) error {
	if abort, ok := errors.AsType[*synccall.Abort](err); ok {
		f := aborted(slices.Index(in.Chains, abort.Chain), abort)
		if cause, _, ok := strings.Cut(f.Reason, ": raise "); ok && len(abort.Data) == 4 && in.Gas == intent.MaxGas {
			f.Reason = fmt.Sprintf("%s; %d is the most that an intent may have: split the work", cause, in.Gas)
		}
		return f
	}
	return err
}

// Estimate finds out what an intent would do, whoever has signed it, and changes nothing. The result has an item for each
// chain that has run, also after a failure. It follows engine.Traced, and sets Refusal.
func (at *Attempt) Estimate(ctx context.Context, in *intent.Intent) (*bundlepool.BundleResult, error) {
	if _, ok := at.Check.(carrierChecker); !ok {
		return nil, errors.New("estimating an intent: the executor does not count logs")
	}
	at.used = map[int]uint64{}
	d := (&attempt{Attempt: at}).discovery(synccall.Subject{Intent: in}, 0, synccall.Simulator, in.Chains...)
	err := d.Run(ctx)
	for place := 0; place < len(in.Chains) && err == nil; place++ {
		if err = d.Complete(ctx, uint8(place)); err == nil {
			err = synccall.CheckOperations(in.Chains[place], d.Runs[place].Logs)
		}
	}
	found := &bundlepool.Estimate{Plan: d.Plan.Encode(), Work: d.Work, Cost: new(big.Int)}
	res := &bundlepool.BundleResult{Slot: at.Slot, Estimate: found}
	if abort, ok := errors.AsType[*synccall.Abort](err); ok {
		found.Needs = sequence.ChainID(abort.Needs)
	}
	if failed, ok := errors.AsType[*failure](explained(in, err)); ok {
		res.Failed = &failed.Failure
	} else if err != nil {
		return nil, err
	}
	for place, run := range d.Runs {
		if run == nil {
			continue
		}
		at := d.Plan.Places[place]
		res.Items = append(res.Items, bundlepool.ItemResult{
			Item: place, Chain: sequence.ChainID(at.Chain), BlockNumber: at.Number, Status: run.Status, GasUsed: run.GasUsed, Logs: run.Logs,
			ReturnData: run.ReturnData, Trace: run.Trace,
		})
		found.Cost.Add(found.Cost, cmp.Or(run.Cost, common.Big0))
	}
	return res, nil
}

// noteCarried adds the intents that some steps have executed, by digest.
func noteCarried(to map[common.Hash]bundlepool.ItemResult, steps []sequence.Step, results [][]engine.TxResult) {
	for i, step := range results {
		for j := range step {
			r := &step[j]
			if digest, ok := synccall.Executed(r); ok {
				to[digest] = bundlepool.ItemResult{Chain: steps[i].Chain, TxHash: r.Hash, BlockNumber: r.Logs[0].BlockNumber, Status: r.Status, GasUsed: r.GasUsed}
			}
		}
	}
}

// reportCarried tells the pool of all intents that were executed, whoever has carried them.
func (a *Agreed) reportCarried() {
	pool, ok := a.Bundles.(interface {
		Carried(slot sequence.Slot, by map[common.Hash]bundlepool.ItemResult)
	})
	carried := map[common.Hash]bundlepool.ItemResult{}
	if noteCarried(carried, a.Subblock.Steps, a.Results); ok && len(carried) > 0 {
		pool.Carried(a.Subblock.Slot, carried)
	}
}
