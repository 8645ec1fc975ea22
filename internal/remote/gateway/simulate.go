package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/unbounded"
)

func encoded(decoded any) param {
	data, _ := json.Marshal(decoded) // it came from JSON
	return new(json.RawMessage(data))
}

var errNotFollowed = ethrpc.Invalid("a call reaches another chain, which this method does not follow: use eth_simulateV1, eth_call or debug_traceCall for it")

// simulation is the request of eth_simulateV1. Decoding and encoding it gives each of its spellings one form.
type simulation[Overrides any] struct {
	Blocks []struct {
		BlockOverrides param     `json:"blockOverrides,omitempty"`
		StateOverrides Overrides `json:"stateOverrides,omitempty"`
		Calls          []param   `json:"calls,omitempty"`
	} `json:"blockStateCalls"`
	TraceTransfers         bool `json:"traceTransfers,omitempty"`
	Validation             bool `json:"validation,omitempty"`
	ReturnFullTransactions bool `json:"returnFullTransactions,omitempty"`
}

// simulatedGas is what a remote call changes in the result of eth_simulateV1.
type simulatedGas []struct {
	Number hexutil.Uint64
	Calls  []struct{ GasUsed hexutil.Uint64 }
}

// notSearched is for a request that the client has accepted. Its answer may be wrong, if a call is remote.
func notSearched(err error) error {
	return ethrpc.Invalid("the gateway cannot look for calls to other chains in this request: give it in the standard form (%v)", err)
}

// simulateWithin is heavily for the calls of eth_simulateV1 or eth_callMany. A client that does not bound their answers gets only
// few calls, and one request at a time.
func (s *server) simulateWithin(ctx context.Context, request param, answer func() (json.RawMessage, error)) (json.RawMessage, error) {
	return s.heavily(ctx, func() (out json.RawMessage, _ error) {
		needsCheck, err := unbounded.Simulations(ctx, s.chain.Ask)
		if err != nil {
			return nil, err
		}
		if !needsCheck {
			return answer()
		}
		limits, err := gasLimitsOf(request)
		if err != nil {
			return nil, ethrpc.Invalid("invalid argument 0: %v", err)
		}
		if err := unbounded.CheckSimulation(limits); err != nil {
			return nil, err
		}
		err = s.link.unbounded.Do(ctx, func() (err error) {
			out, err = answer()
			return err
		})
		return out, err
	})
}

// gasLimitsOf returns those of the calls in the first param of either method.
func gasLimitsOf(request param) (limits []uint64, err error) {
	type calls []struct{ Gas *hexutil.Uint64 }
	var given struct {
		Blocks []struct{ Calls, Transactions calls } `json:"blockStateCalls"`
	}
	switch {
	case request == nil:
	case bytes.HasPrefix(*request, []byte("[")):
		err = json.Unmarshal(*request, &given.Blocks)
	default:
		err = json.Unmarshal(*request, &given)
	}
	for _, block := range given.Blocks {
		for _, call := range slices.Concat(block.Calls, block.Transactions) {
			limits = append(limits, uint64(*cmp.Or(call.Gas, new(hexutil.Uint64))))
		}
	}
	return limits, err
}

// heavily has a user's trace or simulation answered within a place.
func (s *server) heavily(ctx context.Context, answer func() (json.RawMessage, error)) (out json.RawMessage, _ error) {
	err := s.link.traces.Do(ctx, func() (err error) {
		out, err = answer()
		return err
	})
	return out, err
}

// SimulateV1 is the client's, unless a call reaches another chain.
func (m *eth) SimulateV1(ctx context.Context, options, block param) (any, error) {
	local, err := m.simulateWithin(ctx, options, func() (json.RawMessage, error) { return m.simulateV1(ctx, options, block) })
	isRemote := errors.Is(err, errNotFollowed)
	mayBeRemote := relays.LacksFunds(err) && m.Pool.Brackets(m.chain.ID) // an earlier call may bring the ether from another chain
	if !isRemote && !mayBeRemote {
		return local, err
	}
	blocks, reached, failure := m.preview(ctx, options, block)
	if isRemote || reached || transient(failure) {
		return blocks, failure
	}
	return nil, err
}

// simulateV1 returns errNotFollowed if a call reaches another chain, for which the client reports a revert. It finds that as
// simulate does.
func (m *eth) simulateV1(ctx context.Context, options, block param) (out json.RawMessage, _ error) {
	const method = "eth_simulateV1"
	if err := m.chain.Ask(ctx, &out, method, options, block); err != nil || !m.Pool.Brackets(m.chain.ID) {
		return out, err
	}
	var usual, burnt simulatedGas
	if err := json.Unmarshal(out, &usual); err != nil {
		return nil, fmt.Errorf("the client's answer to %s cannot be read: %w", method, err)
	}
	if len(usual) == 0 || options == nil {
		return out, nil
	}
	var burning simulation[overrides]
	if err := json.Unmarshal(*options, &burning); err != nil {
		return nil, notSearched(err)
	}
	for i := range burning.Blocks {
		state := &burning.Blocks[i].StateOverrides
		*state = state.with(synccall.Want, "code", "0xfe")
	}
	mayHaveMoved := block == nil || ethrpc.Names(block, gethrpc.LatestBlockNumber, gethrpc.SafeBlockNumber, gethrpc.FinalizedBlockNumber)
	if mayHaveMoved {
		block = encoded(usual[0].Number - 1)
	}
	err := m.chain.Ask(ctx, &burnt, method, burning, block)
	if err != nil && !strings.Contains(err.Error(), "gas") {
		return nil, err
	} else if !reflect.DeepEqual(usual, burnt) { // also if the later calls have no gas left
		return nil, errNotFollowed
	}
	return out, nil
}

// CallMany is op-reth's. Its results have no gas, so simulateV1 finds the remote calls whose reverts a contract hides.
func (m *eth) CallMany(ctx context.Context, bundles, at, state param) (json.RawMessage, error) {
	return m.simulateWithin(ctx, bundles, func() (json.RawMessage, error) { return m.callMany(ctx, bundles, at, state) })
}

func (m *eth) callMany(ctx context.Context, bundles, at, state param) (out json.RawMessage, _ error) {
	err := m.chain.Ask(ctx, &out, "eth_callMany", bundles, at, state)
	var (
		given []struct{ Transactions []param }
		where struct{ BlockNumber param }
		calls []param
	)
	if err != nil || !m.Pool.Brackets(m.chain.ID) || bundles == nil {
		return out, err
	}
	if err := json.Unmarshal(*bundles, &given); err != nil {
		return nil, notSearched(err)
	}
	for _, b := range given {
		calls = append(calls, b.Transactions...)
	}
	if decodes(at, &where); ethrpc.Names(where.BlockNumber, gethrpc.PendingBlockNumber) { // it cannot be built on
		where.BlockNumber = nil
	}
	_, err = m.simulateV1(ctx, encoded(map[string]any{"blockStateCalls": []any{map[string]any{"calls": calls, "stateOverrides": state}}}), where.BlockNumber)
	if _, ours := errors.AsType[*client.Error](err); ours || transient(err) { // op-reth runs some calls here that it refuses to simulate
		return nil, err
	}
	return out, nil
}

func decodes(p param, into any) bool { return p != nil && json.Unmarshal(*p, into) == nil }
