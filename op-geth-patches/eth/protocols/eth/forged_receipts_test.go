// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package eth

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/trie"
)

// The root is all that the downloader checks before it stores a peer's receipts.
func TestForgedReceiptsHaveAnotherRoot(t *testing.T) {
	root := func(receipts ...Receipt) common.Hash {
		var list ReceiptList
		for _, r := range receipts {
			encoded, err := rlp.EncodeToBytes(&r)
			if err != nil {
				t.Fatal(err)
			}
			if err := list.items.AppendRaw(encoded); err != nil {
				t.Fatal(err)
			}
		}
		return types.DeriveSha(list.Derivable(), trie.NewStackTrie(nil))
	}
	honest := Receipt{TxType: types.DynamicFeeTxType, PostStateOrStatus: []byte{1}, GasUsed: 21000, Logs: rlp.EmptyList}
	unreadable, withNonce := honest, honest
	unreadable.TxType, withNonce.DepositNonce = 0xff, new(uint64)

	if root(honest, unreadable) == root(honest) {
		t.Error("an added receipt goes unnoticed")
	}
	if root(withNonce) == root(honest) {
		t.Error("a deposit's nonce on another transaction goes unnoticed")
	}
}
