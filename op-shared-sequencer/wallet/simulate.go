package wallet

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// simulated is a block of eth_simulateV1's result.
type simulated struct {
	Timestamp hexutil.Uint64 `json:"timestamp"`
	Calls     []result       `json:"calls"`
}

// result is what a call did.
type result struct {
	ReturnData hexutil.Bytes     `json:"returnData"`
	Logs       []*types.Log      `json:"logs"`
	GasUsed    hexutil.Uint64    `json:"gasUsed"`
	Error      *ethrpc.CallError `json:"error"`
}

// block is a block as eth_simulateV1 takes it.
type block struct {
	Calls  []any `json:"calls"`
	State  param `json:"stateOverrides,omitempty"`
	Header param `json:"blockOverrides,omitempty"`
}

// simulate runs a bundle's calls on a chain's latest block, and then those of a query, which alone may fail. It returns the
// last block.
func (s *server) simulate(ctx context.Context, chain sequence.ChainID, bundle []any, query block) (*simulated, error) {
	blocks := []block{{Calls: slices.Concat(bundle, query.Calls)}}
	if query.State != nil || query.Header != nil { // overrides must not change what the bundle does
		blocks = []block{{Calls: bundle}, query}
	}
	var out []simulated
	if err := s.chain(chain).Ask(ctx, &out, "eth_simulateV1", map[string]any{"blockStateCalls": blocks}, "latest"); err != nil {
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
			runs[it.chain] = append(runs[it.chain], ethrpc.NewCall(it.from, it.tx))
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
		out = append(out, ethrpc.NewCall(s.relayer.Address(), tx))
	}
	return out, nil
}
