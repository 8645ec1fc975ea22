package stock

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// findings are the differences between the client and what was run here, in words.
type findings []string

// check notes a value that differs. Both have to be of one comparable type.
func (f *findings) check(what string, theirs, ours any) {
	if theirs != ours {
		*f = append(*f, fmt.Sprintf("%s: %v, here %v", what, theirs, ours))
	}
}

// compare says what differs between a block of the client and what was run here. Clients leave out transactions that
// they cannot include, without an error. The roots of state and withdrawals are not known here: see audit.go.
func compare(ours *types.Block, txs []eth.Data, p *eth.ExecutionPayload) (found findings) {
	if len(p.Transactions) != len(txs) {
		found.check("transactions", len(p.Transactions), len(txs))
	} else {
		for i := range txs {
			if !bytes.Equal(txs[i], p.Transactions[i]) {
				found = append(found, fmt.Sprintf("transaction %d: another, here %s", i, ours.Transactions()[i].Hash()))
				break
			}
		}
	}
	h := ours.Header()
	found.check("gas used", uint64(p.GasUsed), h.GasUsed)
	found.check("receipts root", common.Hash(p.ReceiptsRoot), h.ReceiptHash)
	if types.Bloom(p.LogsBloom) != h.Bloom {
		found = append(found, "logs bloom: another, here of the receipts")
	}
	if p.BlobGasUsed != nil && h.BlobGasUsed != nil {
		found.check("DA footprint", uint64(*p.BlobGasUsed), *h.BlobGasUsed)
	}
	if p.ExcessBlobGas != nil && h.ExcessBlobGas != nil {
		found.check("excess blob gas", uint64(*p.ExcessBlobGas), *h.ExcessBlobGas)
	}
	found.check("parent", p.ParentHash, h.ParentHash)
	found.check("number", uint64(p.BlockNumber), h.Number.Uint64())
	found.check("timestamp", uint64(p.Timestamp), h.Time)
	found.check("gas limit", uint64(p.GasLimit), h.GasLimit)
	found.check("base fee", (*uint256.Int)(&p.BaseFeePerGas).Dec(), h.BaseFee.String())
	found.check("extra data", hexutil.Encode(p.ExtraData), hexutil.Encode(h.Extra))
	found.check("fee recipient", p.FeeRecipient, h.Coinbase)
	found.check("randao", common.Hash(p.PrevRandao), h.MixDigest)
	return found
}

// has says whether there is a block, with exactly these transactions.
func has(payload *eth.ExecutionPayloadEnvelope, txs []eth.Data) bool {
	return payload != nil && slices.EqualFunc(payload.ExecutionPayload.Transactions, txs, func(a, b eth.Data) bool { return bytes.Equal(a, b) })
}
