package client

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/merkle"
)

// ReceiptProof connects a transaction and its receipt with a statement.
type ReceiptProof struct {
	ChainID    hexutil.Uint64 `json:"chainId"`
	Index      hexutil.Uint64 `json:"index"` // of the transaction in its block
	TxHash     common.Hash    `json:"txHash"`
	BundleHash common.Hash    `json:"bundleHash"` // zero outside of bundles
	// Path leads from the TransactionLeaf to the block's OrderRoot, Nodes from its ReceiptsRoot to the receipt.
	Path  []common.Hash   `json:"path"`
	Nodes []hexutil.Bytes `json:"nodes"`
}

// ProvenReceipt is what a ReceiptProof shows.
type ProvenReceipt struct {
	ChainID     hexutil.Uint64 `json:"chainId"`
	BlockNumber hexutil.Uint64 `json:"blockNumber"`
	Index       hexutil.Uint64 `json:"index"`
	TxHash      common.Hash    `json:"txHash"`
	BundleHash  common.Hash    `json:"bundleHash"`
	Success     bool           `json:"success"`
	Logs        []ProvenLog    `json:"logs"`
}

// ProvenLog is a log of a ProvenReceipt.
type ProvenLog struct {
	Address common.Address `json:"address"`
	Topics  []common.Hash  `json:"topics"`
	Data    hexutil.Bytes  `json:"data"`
}

// Receipt checks a proof against the statement, which the caller has to have checked. Error: ErrUnproven.
func (s *Statement) Receipt(p *ReceiptProof) (*ProvenReceipt, error) {
	b := s.Block(uint64(p.ChainID))
	switch {
	case b == nil || b.State == BlockOpen:
		return nil, unproven("height %d completes no block of chain %d", s.Height, p.ChainID)
	case merkle.Climb(TransactionLeaf(uint64(p.Index), p.TxHash, p.BundleHash), p.Path) != b.OrderRoot:
		return nil, unproven("%s is not transaction %d of block %d of chain %d, or is of another bundle", p.TxHash, p.Index, b.Number, b.ChainID)
	}
	var receipt struct {
		Status  uint64
		GasUsed uint64
		Bloom   []byte
		Logs    []ProvenLog
		Deposit []rlp.RawValue `rlp:"tail"`
	}
	data, err := trieValue(b.ReceiptsRoot, rlp.AppendUint64(nil, uint64(p.Index)), p.Nodes)
	if err == nil {
		if len(data) > 0 && data[0] < 0x80 { // the transaction's type
			data = data[1:]
		}
		err = rlp.DecodeBytes(data, &receipt)
	}
	if err != nil {
		return nil, unproven("the receipt of %s: %v", p.TxHash, err)
	}
	return &ProvenReceipt{
		ChainID: p.ChainID, BlockNumber: b.Number, Index: p.Index, TxHash: p.TxHash, BundleHash: p.BundleHash,
		Success: receipt.Status == 1, Logs: receipt.Logs,
	}, nil
}

// trieValue follows the nodes of a receipts trie to a key's value. go-ethereum's trie would bring its databases into every
// program that imports this package. Receipts are long, so no node is embedded in another.
func trieValue(root common.Hash, key []byte, nodes []hexutil.Bytes) ([]byte, error) {
	next := root[:]
	rest := nibbles(key)
	for i, node := range nodes {
		if !bytes.Equal(crypto.Keccak256(node), next) {
			return nil, fmt.Errorf("node %d is not in the trie", i)
		}
		var items [][]byte
		if err := rlp.DecodeBytes(node, &items); err != nil {
			return nil, fmt.Errorf("node %d: %w", i, err)
		}
		if len(items) == 17 && len(rest) > 0 {
			next = items[rest[0]]
			rest = rest[1:]
			continue
		}
		if len(items) != 2 || len(items[0]) == 0 {
			break
		}
		path := nibbles(items[0])
		leaf, odd := path[0]&2 != 0, path[0]&1
		var ok bool
		if rest, ok = bytes.CutPrefix(rest, path[2-odd:]); !ok {
			break
		}
		if leaf {
			if len(rest) > 0 || i != len(nodes)-1 {
				break
			}
			return items[1], nil
		}
		next = items[1]
	}
	return nil, errors.New("the nodes do not end at its index")
}

func nibbles(data []byte) (out []byte) {
	for _, b := range data {
		out = append(out, b>>4, b&15)
	}
	return out
}
