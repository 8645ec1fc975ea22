package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/pinned"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// maxPreviewed bounds a preview's calls, as each copies the state of those before it.
const maxPreviewed = 256

// codeHalted is eth_simulateV1's, for a call that has failed without a revert.
const codeHalted = -32015

func notPreviewed(name string) error {
	return ethrpc.Invalid("a call reaches another chain, and eth_simulateV1 of such calls takes no %s: leave that out", name)
}

// preview answers eth_simulateV1 over all chains, and says whether a call has reached another one.
func (s *server) preview(ctx context.Context, options, block param) (out []map[string]any, reached bool, err error) {
	p := new(pinned.Preview)
	p.Blocks, err = s.readPreview(options)
	if err != nil {
		return nil, false, err
	}
	p.View, err = s.viewOf(question{block: block})
	if err != nil {
		return nil, false, err
	}
	a, err := s.run(ctx, synccall.Query{Chain: uint64(s.chain.ID), On: p})
	if err != nil {
		return nil, false, err
	}
	for i := range p.Blocks {
		out = append(out, s.previewed(&p.Blocks[i]))
	}
	return out, a.Remote, nil
}

// readPreview refuses by name what a preview would have to ignore.
func (s *server) readPreview(options param) (blocks []pinned.PreviewBlock, _ error) {
	var given simulation[pinned.Overrides]
	if err := ethrpc.DecodeKnown(*options, &given); err != nil {
		return nil, ethrpc.Invalid("a call reaches another chain, and eth_simulateV1 then takes only what it can read: %v", err)
	}
	switch {
	case given.Validation:
		return nil, notPreviewed("validation")
	case given.TraceTransfers:
		return nil, notPreviewed("traceTransfers")
	case given.ReturnFullTransactions:
		return nil, notPreviewed("returnFullTransactions")
	}
	count := 0
	for _, b := range given.Blocks {
		count += len(b.Calls)
		switch {
		case count > maxPreviewed:
			return nil, ethrpc.Invalid("a call reaches another chain, and eth_simulateV1 then takes at most %d calls", maxPreviewed)
		case !empty(b.BlockOverrides):
			return nil, notPreviewed("blockOverrides")
		}
		if err := b.StateOverrides.Check(); err != nil {
			return nil, ethrpc.Invalid("stateOverrides: %v", err)
		}
		next := pinned.PreviewBlock{Overrides: b.StateOverrides}
		for _, raw := range b.Calls {
			call, err := s.readPreviewed(raw)
			if err != nil {
				return nil, err
			}
			next.Calls = append(next.Calls, call)
		}
		blocks = append(blocks, next)
	}
	return blocks, nil
}

func (s *server) readPreviewed(call param) (engine.Call, error) {
	args := argsOf(call)
	if args == nil {
		return engine.Call{}, errUnreadable
	}
	isPaid := func(price *hexutil.Big) bool { return price != nil && price.ToInt().Sign() > 0 }
	switch {
	case slices.ContainsFunc([]*hexutil.Big{args.GasPrice, args.FeeCap, args.Tip}, isPaid):
		return engine.Call{}, notPreviewed("gasPrice, maxFeePerGas or maxPriorityFeePerGas")
	case args.Gas > maxGas:
		return engine.Call{}, notPreviewed(fmt.Sprintf("gas above a transaction's limit of %d", maxGas))
	}
	return s.query(&args.Call, synccall.Query{}).Call, nil
}

// previewedCall is a call in the result of eth_simulateV1.
type previewedCall struct {
	ReturnData hexutil.Bytes     `json:"returnData"`
	Logs       []*types.Log      `json:"logs"`
	GasUsed    hexutil.Uint64    `json:"gasUsed"`
	Status     hexutil.Uint64    `json:"status"`
	Error      *ethrpc.CallError `json:"error,omitempty"`
}

// previewed shows a block as if it had no carriers.
func (s *server) previewed(b *pinned.PreviewBlock) (fields map[string]any) {
	calls, hashes, blockHash, logs := []previewedCall{}, []common.Hash{}, b.Header.Hash(), uint(0)
	for i, out := range b.Outcomes {
		in := &b.Calls[i]
		hash := types.NewTx(&types.DynamicFeeTx{ // R stands for the signature, by which two senders' transactions differ
			ChainID: s.chain.ID.ID().ToBig(), Nonce: out.Nonce, Gas: out.Gas, To: in.Recipient(), Value: in.Value, Data: in.Data, R: in.From.Big(),
		}).Hash()
		call := previewedCall{Logs: append([]*types.Log{}, out.Logs...), GasUsed: hexutil.Uint64(out.GasUsed)}
		for _, l := range call.Logs {
			l.BlockHash, l.TxHash, l.TxIndex, l.Index = blockHash, hash, uint(i), logs
			logs++
		}
		switch {
		case out.Succeeded:
			call.ReturnData, call.Status = out.ReturnData, hexutil.Uint64(types.ReceiptStatusSuccessful)
		case out.Halt != "":
			call.Error = &ethrpc.CallError{Code: codeHalted, Message: out.Halt, Data: "0x"}
		default:
			call.Error = revertOf(out.Answer)
		}
		calls, hashes = append(calls, call), append(hashes, hash)
	}
	_ = json.Unmarshal(*encoded(b.Header), &fields) // a header is an object
	fields["calls"], fields["transactions"], fields["uncles"] = calls, hashes, []common.Hash{}
	return fields
}
