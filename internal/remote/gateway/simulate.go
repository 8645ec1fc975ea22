package gateway

import (
	"context"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

func encoded(decoded any) param {
	data, _ := json.Marshal(decoded) // it came from JSON
	return new(json.RawMessage(data))
}

// SimulateV1 refuses calls that reach another chain, for which the client reports a revert. It finds them as rehearse does.
func (m *eth) SimulateV1(ctx context.Context, options, block param) (json.RawMessage, error) {
	const method, list, state = "eth_simulateV1", "blockStateCalls", "stateOverrides"
	out, err := m.chain.Pass(ctx, ethrpc.CostSimulate, method, options, block)
	var (
		fields       map[string]param
		blocks       []map[string]param
		given        overrides
		usual, burnt []struct {
			Number hexutil.Uint64
			Calls  []struct{ GasUsed hexutil.Uint64 }
		}
	)
	if err != nil || !m.Pool.Brackets(m.chain.ID) || !decodes(&out, &usual) || !decodes(options, &fields) || !decodes(fields[list], &blocks) ||
		min(len(usual), len(blocks)) == 0 || blocks[0] == nil {
		return out, err
	}
	decodes(blocks[0][state], &given)
	blocks[0][state] = encoded(given.with(synccall.Want, "code", "0xfe"))
	if fields[list] = encoded(blocks); block == nil || ethrpc.Names(block, gethrpc.LatestBlockNumber, gethrpc.SafeBlockNumber, gethrpc.FinalizedBlockNumber) { // which may be another by now
		block = encoded(usual[0].Number - 1)
	}
	err = m.chain.Ask(ctx, &burnt, method, fields, block)
	if err != nil && !strings.Contains(err.Error(), "gas") {
		return nil, err
	} else if !reflect.DeepEqual(usual, burnt) { // also if the later calls have no gas left
		return nil, ethrpc.Invalid("a call reaches another chain, which %s does not follow: use eth_call or debug_traceCall for it", method)
	}
	return out, nil
}

func decodes(p param, into any) bool { return p != nil && json.Unmarshal(*p, into) == nil }
