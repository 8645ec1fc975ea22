package wallet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// call is a transaction as eth_simulateV1 takes it.
type call struct {
	From common.Address  `json:"from"`
	To   *common.Address `json:"to,omitempty"`
	Gas  hexutil.Uint64  `json:"gas"`
	// GasPrice is the fee cap: the sender has at least what is then left to him.
	GasPrice       *hexutil.Big                 `json:"gasPrice"`
	Value          *hexutil.Big                 `json:"value"`
	Input          hexutil.Bytes                `json:"input"`
	AccessList     types.AccessList             `json:"accessList,omitempty"`
	Authorizations []types.SetCodeAuthorization `json:"authorizationList,omitempty"`
}

func newCall(from common.Address, tx *types.Transaction) call {
	return call{
		From: from, To: tx.To(), Gas: hexutil.Uint64(tx.Gas()), GasPrice: (*hexutil.Big)(tx.GasFeeCap()), Value: (*hexutil.Big)(tx.Value()),
		Input: tx.Data(), AccessList: tx.AccessList(), Authorizations: tx.SetCodeAuthorizations(),
	}
}

// simulated is a block of eth_simulateV1's result.
type simulated struct {
	Timestamp hexutil.Uint64 `json:"timestamp"`
	Calls     []result       `json:"calls"`
}

// result is what a call did.
type result struct {
	ReturnData hexutil.Bytes  `json:"returnData"`
	Logs       []*types.Log   `json:"logs"`
	GasUsed    hexutil.Uint64 `json:"gasUsed"`
	Error      *callError     `json:"error"`
}

// callError has the code and data with which eth_call answers, too.
type callError struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Data    string `json:"data"`
}

func (e *callError) Error() string  { return e.Message }
func (e *callError) ErrorCode() int { return e.Code }
func (e *callError) ErrorData() any { return e.Data }

// block is a block as eth_simulateV1 takes it.
type block struct {
	Calls  []any `json:"calls"`
	State  param `json:"stateOverrides,omitempty"`
	Header param `json:"blockOverrides,omitempty"`
}

// ask sends a request to a chain's public RPC. Its address may contain credentials, and so may an error of the
// connection: only the log has that.
func (s *server) ask(ctx context.Context, chain sequence.ChainID, out any, method string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	err := s.Chains[chain].CallContext(ctx, out, method, args...)
	if _, answered := errors.AsType[gethrpc.Error](err); err == nil || answered {
		return err
	}
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return &rpc.Error{Code: rpc.CodeInvalidParams, Message: fmt.Sprintf("the answer to %s has more than %d bytes: ask for less, such as fewer blocks", method, maxResponse)}
	}
	s.Log.Warn("The public RPC of a chain does not answer a wallet", "chain", chain, "method", method, "err", err)
	return &rpc.Error{Code: rpc.CodeUnavailable, Message: fmt.Sprintf("the public RPC of chain %s does not answer %s", chain, method)}
}

// simulate runs a bundle's calls on a chain's latest block, and then those of a query, which alone may fail. It returns the
// last block.
func (s *server) simulate(ctx context.Context, chain sequence.ChainID, bundle []any, query block) (*simulated, error) {
	if err := s.Admit(ctx, costSimulate); err != nil {
		return nil, err
	}
	blocks := []block{{Calls: slices.Concat(bundle, query.Calls)}}
	if query.State != nil || query.Header != nil { // overrides must not change what the bundle does
		blocks = []block{{Calls: bundle}, query}
	}
	var out []simulated
	if err := s.ask(ctx, chain, &out, "eth_simulateV1", map[string]any{"blockStateCalls": blocks}, "latest"); err != nil {
		return nil, err
	}
	out = slices.DeleteFunc(out, func(b simulated) bool { return len(b.Calls) == 0 }) // these fill the gap to an overridden number
	if !slices.EqualFunc(out, blocks, func(got simulated, asked block) bool { return len(got.Calls) == len(asked.Calls) }) {
		return nil, fmt.Errorf("the public RPC of chain %s answers eth_simulateV1 without the results of all calls", chain)
	}
	for i, r := range out[0].Calls[:len(bundle)] {
		if r.Error != nil {
			return nil, fmt.Errorf("transaction %d of the bundle on chain %s fails: %w", i+1, chain, r.Error)
		}
	}
	return &out[len(out)-1], nil
}

// callsOn returns what a bundle runs on a chain, relays included.
func (s *server) callsOn(ctx context.Context, chain sequence.ChainID, items []item) ([]any, error) {
	for len(items) > 0 && items[len(items)-1].chain != chain { // these cannot change it
		items = items[:len(items)-1]
	}
	runs := map[sequence.ChainID][]any{}
	for _, it := range items {
		if it.tx != nil {
			runs[it.chain] = append(runs[it.chain], newCall(it.from, it.tx))
			continue
		}
		relays, err := s.relays(ctx, it.chain, runs)
		if err != nil {
			return nil, err
		}
		runs[it.chain] = append(runs[it.chain], relays...)
	}
	return runs[chain], nil
}

// relays are the calls of a relay step: it executes the messages that were sent to a chain so far.
func (s *server) relays(ctx context.Context, dest sequence.ChainID, runs map[sequence.ChainID][]any) (out []any, _ error) {
	var logs []relay.Log
	for _, chain := range slices.Sorted(maps.Keys(runs)) {
		if len(runs[chain]) == 0 {
			continue
		}
		ran, err := s.simulate(ctx, chain, runs[chain], block{})
		if err != nil {
			return nil, err
		}
		for _, r := range ran.Calls {
			for _, l := range r.Logs {
				logs = append(logs, relay.Log{Chain: chain, Slot: sequence.Slot(ran.Timestamp), Log: l})
			}
		}
	}
	for _, l := range relay.Pending(dest, logs) {
		raw, err := s.relayer.Transaction(dest, engine.Header{BaseFee: new(big.Int)}, 0, l.Chain, l.Slot, l.Log)
		if err != nil {
			return nil, err
		}
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(raw); err != nil {
			return nil, err
		}
		out = append(out, newCall(s.relayer.Address(), tx))
	}
	return out, nil
}
