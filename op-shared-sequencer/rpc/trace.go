package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// Frame is [client.Frame].
type Frame = client.Frame

// addTraces gives a simulation's items the calls that the engines have recorded.
func addTraces(s *Simulation, r *bundlepool.BundleResult) error {
	for i, it := range r.Items {
		if len(it.Trace) == 0 {
			continue
		}
		s.Items[i].Trace = new(Frame)
		if err := json.Unmarshal(it.Trace, s.Items[i].Trace); err != nil {
			return fmt.Errorf("the engine of chain %s gave a trace that cannot be read: %w", it.Chain, err)
		}
		if calltree.ExplainReverts(s.Items[i].Trace); it.Abort != nil {
			calltree.ExplainAbort(s.Items[i].Trace, synccall.Recorded(it.Abort))
		}
	}
	return nil
}

// TraceTransaction is sharedseq_traceTransaction: the calls over all chains of a transaction in a block.
//
//	params: ["0x…"]           // the user's transaction, or any carrier
//	result: client.Execution
func (m *methods) TraceTransaction(ctx context.Context, hash hashParam) (*client.Execution, error) {
	return m.api.Trace(ctx, common.Hash(hash))
}

// Trace returns the execution that a transaction belongs to. It counts as a simulation for the caller's rate.
func (a *API) Trace(ctx context.Context, hash common.Hash) (*client.Execution, error) {
	if a.cfg.Execution == nil {
		return nil, toRPC(ErrUnavailable)
	}
	out, err := a.cfg.Execution(ctx, hash)
	code := CodeUnavailable
	switch {
	case err == nil:
		return out, nil
	case errors.Is(err, calltree.ErrUnknown):
		code = CodeUnknownBundle
	case errors.Is(err, calltree.ErrBusy):
		code = CodeBusy
	}
	return nil, &Error{Code: code, Message: fmt.Sprintf("tracing %s: %v", hash, err)}
}
