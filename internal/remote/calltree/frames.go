package calltree

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// traces has the clients run the parts again, one on each chain, and returns their calls by chain.
func (r *Reader) traces(ctx context.Context, parts []part) (map[uint64]*client.Frame, error) {
	var gas uint64
	for _, p := range parts {
		if r.chains[p.chain].Public == nil {
			return nil, fmt.Errorf("this node has no gateway of chain %d", p.chain)
		}
		gas += p.receipt.CumulativeGasUsed // the client runs the block up to it
	}
	waiting, cancel := context.WithTimeout(ctx, traceTime)
	defer cancel()
	settle, err := r.allowance.Reserve(waiting, "", gas)
	if err != nil {
		return nil, ErrBusy
	}
	began := r.now()
	defer func() { settle(gas, r.now().Sub(began)) }()

	options := map[string]any{"tracer": "callTracer", "tracerConfig": map[string]bool{"withLog": true}, "timeout": (traceTime + r.ExtraTime).String()}
	traces := map[uint64]*client.Frame{}
	for _, p := range parts {
		f := new(client.Frame)
		ask := r.chains[p.chain].Public.CallContext
		err := ration.CheckTrace(ctx, ask)
		if errors.Is(err, ration.ErrUnboundedTrace) {
			return nil, fmt.Errorf("chain %d: %w", p.chain, err)
		}
		if err == nil {
			err = ask(ctx, f, "debug_traceTransaction", p.tx.Hash(), options)
		}
		if isOutage(err) {
			return nil, fmt.Errorf("the client of chain %d does not answer%s", p.chain, tryAgain)
		}
		if err != nil || f.Type == "" {
			r.log.Debug("A transaction cannot be traced", "chain", p.chain, "tx", p.tx.Hash(), "err", err)
			return nil, fmt.Errorf("the client of chain %d gave no trace: it needs the debug API, and the state of block %d", p.chain, p.block.Number-1)
		}
		traces[p.chain] = f
	}
	return traces, nil
}

// merged joins the traces of all chains. The plan may be nil.
func merged(plan *synccall.Plan, home *part, traces map[uint64]*client.Frame) ([]client.Frame, error) {
	if home.Intent != nil {
		if calls := synccall.Merge(home.Intent, plan, traces); len(calls) > 0 {
			return calls, nil
		}
		return nil, errors.New("the intent has called no contract")
	}
	root := traces[home.chain]
	if plan != nil && home.Plan == nil {
		root = synccall.MergeCall(plan, traces)
	}
	if root.ChainID == nil { // else it was sent to a proxy
		root.ChainID = new(hexutil.Uint64(home.chain))
	}
	return []client.Frame{*root}, nil
}

// budgetOf is nil without a plan. The traces may be nil.
func budgetOf(plan *synccall.Plan, home *part, traces map[uint64]*client.Frame) *client.Budget {
	switch {
	case plan == nil:
		return nil
	case home.Plan != nil: // the carrier of an intent
		return plan.Budget(nil, traces)
	default:
		return plan.Budget(&client.Usage{Used: hexutil.Uint64(home.receipt.GasUsed), Limit: hexutil.Uint64(home.tx.Gas())}, traces)
	}
}

// tryAgain ends the reasons for a missing trace that pass.
const tryAgain = ": try again"

// MayBeTracedLater says that an execution lacks its trace only for the moment.
func MayBeTracedLater(e *client.Execution) bool { return strings.HasSuffix(e.Untraced, tryAgain) }

func isOutage(err error) bool {
	_, unreachable := errors.AsType[net.Error](err)
	refusal, _ := errors.AsType[rpc.HTTPError](err)
	return unreachable || refusal.StatusCode == http.StatusTooManyRequests || refusal.StatusCode >= http.StatusInternalServerError
}

// signed returns the user's own calls, as far as the block shows them.
func signed(home *part) []client.Frame {
	if in := home.Intent; in != nil {
		out := []client.Frame{}
		for _, c := range in.Calls {
			out = append(out, call(c.ChainID, in.User, c.To, c.Value, c.Data))
		}
		return out
	}
	tx := home.tx
	from, _ := types.Sender(types.LatestSignerForChainID(new(big.Int).SetUint64(home.chain)), tx) // a block's list of refunds has none
	f := call(home.chain, from, home.receipt.ContractAddress, tx.Value(), tx.Data())
	if tx.To() == nil {
		f.Type = "CREATE"
	} else {
		f.To = *tx.To()
	}
	if home.receipt.Status != types.ReceiptStatusSuccessful {
		f.Error = "failed"
	}
	return []client.Frame{f}
}

func call(chain uint64, from, to common.Address, value *big.Int, data []byte) client.Frame {
	return client.Frame{ChainID: new(hexutil.Uint64(chain)), Type: "CALL", From: from, To: to, Value: (*hexutil.Big)(value), Input: data}
}

// hops makes a tree of the tape of a plan that was decoded, and so is one call stack.
func hops(plan *synccall.Plan) ([]client.Frame, error) {
	var root client.Frame
	path := []*client.Frame{&root} // to the last hop
	open := 0                      // calls that have not returned
	for i, h := range plan.Tape {
		if h.Kind == synccall.Return {
			path[open].Output = h.Result
			open--
			continue
		}
		q, err := plan.Router.DecodeRequest(h.Request)
		if err != nil {
			return nil, fmt.Errorf("hop %d: %w", i+1, err)
		}
		f := call(plan.Places[h.To].Chain, q.Sender, q.Target, nil, q.Data)
		f.Output = h.Result
		if h.Kind == synccall.Read || h.Kind == synccall.ReadFail {
			f.Type = "STATICCALL"
		}
		if h.Kind == synccall.Fail || h.Kind == synccall.ReadFail {
			f.Error = "execution reverted"
		}
		if p := q.Parcel; p != nil {
			f.Value = (*hexutil.Big)(p.Amount)
			if p.Token != (common.Address{}) {
				f.Token = &p.Token
			}
			if p.Alone {
				f.Type = "TRANSFER"
			}
		}
		depth := open + int(h.Depth)
		parent := path[depth]
		parent.Calls = append(parent.Calls, f)
		path = append(path[:depth+1], &parent.Calls[len(parent.Calls)-1])
		if h.Kind == synccall.Call {
			open++
		}
	}
	return root.Calls, nil
}

// ExplainReverts says in words why the calls of a tree have reverted.
func ExplainReverts(f *client.Frame) {
	f.RevertReason = "" // a client passes on a contract's text as it is
	if f.Error != "" && len(f.Output) > 0 {
		var ours bool
		f.RevertReason, ours = intent.Explain(f.Output)
		if !ours {
			f.RevertReason = bundlepool.RevertReason(f.Output)
		}
	}
	for i := range f.Calls {
		ExplainReverts(&f.Calls[i])
	}
}

// Limits of an answer. Past maxBytes, inputs and outputs keep their selectors, and logs are left out.
const (
	maxFrames = 2048
	maxBytes  = 1 << 20
)

// room is what is left of them.
type room struct{ frames, bytes int }

func (r *room) fit(f *client.Frame) {
	r.frames--
	for _, data := range []*hexutil.Bytes{&f.Input, &f.Output} {
		if most := max(r.bytes, 4); len(*data) > most {
			*data, f.Truncated = (*data)[:most], true
		}
		r.bytes -= len(*data)
	}
	for i, l := range f.Logs {
		r.bytes -= len(l.Data) + common.HashLength*(len(l.Topics)+1)
		if r.bytes < 0 {
			f.Logs, f.Truncated = f.Logs[:i], true
			break
		}
	}
	for i := range f.Calls {
		if r.frames <= 0 {
			f.Omitted += hexutil.Uint64(len(f.Calls) - i)
			f.Calls = f.Calls[:i]
			return
		}
		r.fit(&f.Calls[i])
	}
}
