package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/vm"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

// traceOptions are all that a user may choose. Other tracers run the user's code in the client, or cannot show remote calls.
type traceOptions struct {
	Tracer string `json:"tracer"`
	Config struct {
		OnlyTopCall bool `json:"onlyTopCall"`
		WithLog     bool `json:"withLog"`
	} `json:"tracerConfig"`
	State  param `json:"stateOverrides,omitempty"`
	Header param `json:"blockOverrides,omitempty"`
	// TxIndex would have a call run inside of a block, where the gateway cannot follow it.
	TxIndex param `json:"txIndex,omitempty"`
}

func (o *traceOptions) check() error {
	if o == nil || o.Tracer != "callTracer" {
		return ethrpc.Invalid(`expected the option {"tracer": "callTracer"}: the gateway runs no other tracer`)
	}
	if o.TxIndex != nil {
		return ethrpc.Invalid("the gateway traces a call only after a whole block: leave out txIndex")
	}
	return nil
}

// trace has the client run a tracer, to its end. It needs a place of link.traces.
func (s *server) trace(ctx context.Context, method string, args ...any) (out json.RawMessage, _ error) {
	ctx, answered := s.unabandoned(ctx)
	defer answered()
	err := s.chain.Ask(ctx, &out, method, args...)
	return out, err
}

// Trace is the result of debug_traceCall and debug_traceTransaction with the callTracer.
type Trace struct {
	client.Frame
	// Budget is nil for a call that stays on its chain.
	Budget *client.Budget `json:"budget,omitempty"`
}

// apply shapes a trace over several chains.
func (o *traceOptions) apply(f client.Frame, budget *client.Budget) (any, error) {
	if o.Config.WithLog {
		return nil, ethrpc.Invalid("the call reaches another chain, and such traces have no logs: leave out withLog")
	}
	if o.Config.OnlyTopCall {
		f.Calls = nil
	}
	dropLogs(&f)
	return Trace{f, budget}, nil
}

func dropLogs(f *client.Frame) {
	f.Logs = nil
	for i := range f.Calls {
		dropLogs(&f.Calls[i])
	}
}

func (m *debug) TraceCall(ctx context.Context, call, block param, o *traceOptions) (any, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	q, args := question{call, block, o.State, o.Header}, argsOf(call)
	ask := func(block param) local {
		result, err := m.trace(ctx, "debug_traceCall", call, block, o)
		return local{plain, result, err}
	}
	here := inPlace(ctx, m.link.traces, func() local {
		if err := ration.CheckTrace(ctx, m.chain.Ask); err != nil {
			return local{err: err}
		}
		return m.readLocally(ctx, q, args, ask)
	})
	if here.verdict != remote {
		return here.result, here.err
	}
	a, err := m.follow(ctx, q, args, synccall.Query{Trace: true})
	if err != nil {
		return nil, err
	}
	if a.Trace == nil {
		return nil, cmp.Or(reverted(a), errors.New("the engines have recorded no trace: upgrade op-geth"))
	}
	if calltree.ExplainReverts(a.Trace); a.Abort != nil {
		if !a.Succeeded { // the search may have stopped it before its end
			a.Trace.Error = cmp.Or(a.Trace.Error, vm.ErrExecutionReverted.Error())
		}
		calltree.ExplainAbort(a.Trace, a.Abort)
	}
	return o.apply(*a.Trace, a.Budget)
}

func (m *debug) TraceTransaction(ctx context.Context, hash common.Hash, o *traceOptions) (any, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	callsRouter := false
	local, err := m.heavily(ctx, func() (json.RawMessage, error) {
		if err := ration.CheckTrace(ctx, m.chain.Ask); err != nil {
			return nil, err
		}
		asked, err := m.trace(ctx, "debug_traceTransaction", hash, o)
		whole := asked
		if err == nil && o.Config.OnlyTopCall && bytes.Contains(asked, []byte(`"error"`)) { // its reason may lie deeper
			whole, err = m.trace(ctx, "debug_traceTransaction", hash, traceOptions{Tracer: o.Tracer})
		}
		callsRouter = bytes.Contains(whole, fmt.Appendf(nil, `"%#x"`, synccall.Second.Address()))
		return asked, err
	})
	if err != nil || !callsRouter {
		return local, err
	}
	waiting := m.link.held.Claim(ctx) // for the other chains' traces
	defer waiting.Release()
	if err := waiting.Grow(len(local)); err != nil {
		return nil, err
	}
	e, err := m.Sequencer.Trace(ctx, hash)
	switch {
	case err != nil:
		return nil, err
	case e.Abort != nil:
		return withAbort(local, e)
	case !slices.ContainsFunc(e.Transactions[1:], func(tx client.ExecutionTx) bool { return tx.Hash == hash && tx.Role == "user" }):
		return local, nil // it has no bracket, or is a carrier: its trace begins with its own call
	case o.Config.OnlyTopCall && o.Config.WithLog && e.Calls[0].Error != "":
		return local, nil // a failure has no logs
	case calltree.MayBeTracedLater(e):
		return nil, tryAgain(kindBusy, codeDefault, "%s", e.Untraced)
	case e.Untraced != "":
		return nil, errors.New(e.Untraced)
	}
	return o.apply(e.Calls[0], e.Budget)
}

// withAbort puts the true reason into the client's trace of a transaction that ran alone.
func withAbort(local json.RawMessage, e *client.Execution) (any, error) {
	var fields map[string]param
	if err := json.Unmarshal(local, &fields); err != nil {
		return nil, err
	}
	fields["abort"] = encoded(e.Abort)
	if e.Budget != nil {
		fields["budget"] = encoded(e.Budget)
	}
	if root := e.Calls[0]; root.Error != "" {
		fields["output"], fields["revertReason"] = encoded(root.Output), encoded(root.RevertReason)
	}
	return fields, nil
}

// blockTraceOptions are those that indexers need.
type blockTraceOptions struct {
	Tracer string          `json:"tracer"`
	Config map[string]bool `json:"tracerConfig,omitempty"`
}

func (m *debug) TraceBlockByNumber(ctx context.Context, number param, o *blockTraceOptions) (json.RawMessage, error) {
	return m.traceBlock(ctx, "debug_traceBlockByNumber", number, o)
}

func (m *debug) TraceBlockByHash(ctx context.Context, hash param, o *blockTraceOptions) (json.RawMessage, error) {
	return m.traceBlock(ctx, "debug_traceBlockByHash", hash, o)
}

// traceBlock gives the client's own traces. An indexer would book another chain's frames on this one.
func (s *server) traceBlock(ctx context.Context, method string, block param, o *blockTraceOptions) (json.RawMessage, error) {
	if o == nil || o.Tracer != "callTracer" && o.Tracer != "prestateTracer" {
		return nil, ethrpc.Invalid(`expected the tracer "callTracer" or "prestateTracer": the gateway runs no other tracer`)
	}
	return s.heavily(ctx, func() (json.RawMessage, error) {
		if err := ration.CheckTrace(ctx, s.chain.Ask); err != nil {
			return nil, err
		}
		return s.trace(ctx, method, block, o)
	})
}
