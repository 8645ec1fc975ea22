package network

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// records has the slots by the parents of their blocks. Call trees find the reasons for aborts there.
type records map[parentBlock]*sequence.Subblock

type parentBlock struct {
	chain sequence.ChainID
	hash  common.Hash
}

func (r records) Following(chain sequence.ChainID, parent common.Hash) (*ledger.Record, error) {
	return &ledger.Record{Subblocks: []*sequence.Subblock{r[parentBlock{chain, parent}]}}, nil
}

// execution is an operator's answer, with the budget of an abort, of which an operator keeps no record.
func (n *Network) execution(ctx context.Context, hash common.Hash) (*client.Execution, error) {
	ran, err := n.callTrees.Execution(ctx, hash)
	if a := n.aborted[hash]; err == nil && a != nil && ran.Abort != nil {
		ran.Budget = a.Budget
	}
	return ran, err
}

// Execution returns a mined transaction's calls on all chains, at least one. After an abort they are those that have led to it.
func (n *Network) Execution(hash common.Hash) (*client.Execution, error) {
	ran, err := n.execution(n.ctx, hash)
	if err != nil {
		return nil, err
	}
	if a := n.aborted[hash]; a != nil && ran.Abort != nil {
		ran.Calls = []client.Frame{*a.Trace}
	}
	if len(ran.Calls) == 0 {
		return nil, errors.New(ran.Untraced)
	}
	return ran, nil
}

// traceAborts runs the slot's aborted transactions again, each on the state that it has met. No block has their remote calls.
func (n *Network) traceAborts(s *slot) {
	for i, step := range s.subblock.Steps {
		tx := new(types.Transaction)
		if step.Reason == nil || tx.UnmarshalBinary(step.Transactions[0]) != nil {
			continue
		}
		s.simulator = dryrun.NewRunner(n.executor, n.relayer, refunds)
		s.simulator.Opened(s.start)
		s.simulator.Agreed(&sequence.Subblock{Slot: s.time, Steps: s.subblock.Steps[:i]})
		from, _ := types.Sender(n.byID[step.Chain].Signer(), tx) // it has run
		call := engine.Call{
			From: from, To: *cmp.Or(tx.To(), new(common.Address)), Create: tx.To() == nil, Data: tx.Data(), Gas: tx.Gas(), Value: tx.Value(),
			AccessList: tx.AccessList(), AuthList: tx.SetCodeAuthorizations(),
		}
		a, err := s.simulator.Query(n.ctx, synccall.Query{Chain: uint64(step.Chain), Call: call, Sent: true, Trace: true})
		delete(n.aborted, tx.Hash())
		if err == nil && a.Trace != nil { // otherwise its own chain's calls have to do
			calltree.ExplainReverts(a.Trace)
			a.Trace.ChainID = new(hexutil.Uint64(step.Chain))
			a.Trace.Error = cmp.Or(a.Trace.Error, "aborted") // the search has ended before this call did
			n.aborted[tx.Hash()] = a
		}
	}
}

// TraceBundle returns the calls that a bundle or an intent of the pool would make now, and their budgets.
func (n *Network) TraceBundle(hash common.Hash) (calls []client.Frame, budgets []*client.Budget, _ error) {
	e, known := n.pool.Get(hash)
	if !known {
		return nil, nil, bundlepool.ErrUnknownBundle
	}
	if in := e.Bundle.Intent(); in != nil {
		var simulated client.IntentSimulation
		err := n.Ask(n.Sharedseq, &simulated, "sharedseq_simulateIntent", in, client.SimulateOptions{Trace: true})
		return simulated.Trace, []*client.Budget{simulated.Budget}, err
	}
	if err := n.openSlot(); err != nil {
		return nil, nil, err
	}
	result, err := n.slot.simulator.Run(engine.Traced(n.ctx), e.Bundle)
	if err != nil {
		return nil, nil, err
	}
	for _, item := range result.Items {
		root := client.Frame{ChainID: new(hexutil.Uint64(item.Chain))}
		if json.Unmarshal(item.Trace, &root) == nil {
			calltree.ExplainReverts(&root)
			calls = append(calls, root)
		}
	}
	for _, item := range result.Budgets {
		budgets = append(budgets, &item.Budget)
	}
	return calls, budgets, nil
}
