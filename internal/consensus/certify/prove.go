package certify

import (
	"bytes"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/trie"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/merkle"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Prove returns the proofs of the receipts that args selects, by chain and index. s seals the slot that has these subblocks.
func Prove(s *client.Statement, subs []*sequence.Subblock, args client.CertificateArgs, receiptsOf func(*client.AgreedBlock) (types.Receipts, error)) ([]client.ReceiptProof, error) {
	proofs := []client.ReceiptProof{}
	for i := range s.Blocks {
		b := &s.Blocks[i]
		var txs []transaction
		for _, sub := range subs {
			txs = append(txs, transactions(sub, sequence.ChainID(b.ChainID))...)
		}
		var receipts *trie.Trie
		var order []common.Hash
		// A block has fewer transactions than were agreed on if its client has left only the deposits.
		for index, tx := range txs[:min(len(txs), int(b.Transactions))] {
			if !args.Selects(uint64(b.ChainID), tx.hash, tx.bundle) {
				continue
			}
			if receipts == nil {
				list, err := receiptsOf(b)
				if err == nil {
					receipts, err = receiptsTrie(b, list)
				}
				if err != nil {
					return nil, fmt.Errorf("receipts of block %d of chain %d: %w", b.Number, b.ChainID, err)
				}
				order = leaves(0, txs)
			}
			var path nodes
			if err := receipts.Prove(rlp.AppendUint64(nil, uint64(index)), &path); err != nil {
				return nil, err
			}
			proofs = append(proofs, client.ReceiptProof{
				ChainID: b.ChainID, Index: hexutil.Uint64(index), TxHash: tx.hash, BundleHash: tx.bundle, Path: merkle.Path(order, index), Nodes: path,
			})
		}
	}
	return proofs, nil
}

// receiptsTrie returns the trie of the agreed receipts. A block whose seal was deferred may end with one more: see sequence.PostExec.
func receiptsTrie(b *client.AgreedBlock, list types.Receipts) (*trie.Trie, error) {
	t := trie.NewEmpty(nil)
	for i := range min(len(list), int(b.Transactions)) {
		var value bytes.Buffer
		list.EncodeIndex(i, &value)
		if err := t.Update(rlp.AppendUint64(nil, uint64(i)), value.Bytes()); err != nil {
			return nil, err
		}
	}
	if root := t.Hash(); root != b.ReceiptsRoot {
		return nil, fmt.Errorf("they have the root %s here, agreed is %s", root, b.ReceiptsRoot)
	}
	return t, nil
}

// nodes takes the nodes of a proof, from the root on.
type nodes []hexutil.Bytes

// Put implements ethdb.KeyValueWriter.
func (n *nodes) Put(_, node []byte) error {
	*n = append(*n, bytes.Clone(node))
	return nil
}

// Delete implements ethdb.KeyValueWriter.
func (*nodes) Delete([]byte) error { return nil }
