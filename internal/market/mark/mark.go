// Package mark reads and writes marks: entries of access lists by which transactions commit to their bundle (spec/marks.md).
// The client and the operators share it, so it builds with go-ethereum as well as with op-geth.
package mark

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
)

var domain = crypto.Keccak256([]byte("op-shared-sequencer/mark/1"))

// Address is that of a mark. Nobody has its key, or can deploy code to it.
var Address = common.BytesToAddress(domain)

// Version is the first protocol version in which marks bind leaders.
const Version = 3

// Gas is what a mark adds to a transaction's intrinsic gas.
const Gas = params.TxAccessListAddressGas + params.TxAccessListStorageKeyGas

func isMark(t types.AccessTuple) bool { return t.Address == Address }

// Has says whether a transaction is marked, for whatever bundle.
func Has(tx *types.Transaction) bool { return slices.ContainsFunc(tx.AccessList(), isMark) }

// In is Has for an EIP-2718 envelope. It decodes few of those that are not marked.
func In(raw []byte) bool {
	if !bytes.Contains(raw, Address[:]) {
		return false
	}
	tx := new(types.Transaction)
	return tx.UnmarshalBinary(raw) == nil && Has(tx)
}

// Of returns the digest that a transaction is marked with. It is zero, as no bundle's is, unless there is one mark with one key.
func Of(tx *types.Transaction) common.Hash {
	marks := slices.DeleteFunc(slices.Clone(tx.AccessList()), func(t types.AccessTuple) bool { return !isMark(t) })
	if len(marks) != 1 || len(marks[0].StorageKeys) != 1 {
		return common.Hash{}
	}
	return marks[0].StorageKeys[0]
}

// Outline is what stands for a transaction in its bundle's outline. It is the same before it is marked and signed, and after.
func Outline(chain uint64, tx *types.Transaction, sender common.Address) []byte {
	if Has(tx) {
		tx = remake(tx, tx.Gas(), others(tx))
	}
	hash := types.LatestSignerForChainID(uint256.NewInt(chain).ToBig()).Hash(tx)
	return slices.Concat(sender[:], hash[:])
}

// Digest is what the marks of a bundle have. outline is the encoded bundle, with the Outline of each transaction and the
// owner's address for his signature. envelope is who signs the envelope that it has to come in, or zero.
func Digest(outline []byte, envelope common.Address) common.Hash {
	return crypto.Keccak256Hash(domain, outline, envelope[:])
}

// With returns a transaction, unsigned, with one mark. It raises the gas limit by Gas if there was none.
func With(tx *types.Transaction, digest common.Hash) (*types.Transaction, error) {
	gas := tx.Gas()
	if !Has(tx) {
		gas += Gas
	}
	out := remake(tx, gas, append(others(tx), types.AccessTuple{Address: Address, StorageKeys: []common.Hash{digest}}))
	if out == tx {
		return nil, fmt.Errorf("a transaction of type %d cannot be marked: expected type 1, 2 or 4", tx.Type())
	}
	return out, nil
}

func others(tx *types.Transaction) types.AccessList {
	return slices.DeleteFunc(slices.Clone(tx.AccessList()), isMark)
}

// remake returns tx itself if no bundle has an access list in a transaction of its type.
func remake(tx *types.Transaction, gas uint64, list types.AccessList) *types.Transaction {
	switch tx.Type() {
	case types.AccessListTxType:
		return types.NewTx(&types.AccessListTx{
			ChainID: tx.ChainId(), Nonce: tx.Nonce(), GasPrice: tx.GasPrice(), Gas: gas, To: tx.To(), Value: tx.Value(), Data: tx.Data(), AccessList: list,
		})
	case types.DynamicFeeTxType:
		return types.NewTx(&types.DynamicFeeTx{
			ChainID: tx.ChainId(), Nonce: tx.Nonce(), GasTipCap: tx.GasTipCap(), GasFeeCap: tx.GasFeeCap(), Gas: gas,
			To: tx.To(), Value: tx.Value(), Data: tx.Data(), AccessList: list,
		})
	case types.SetCodeTxType: // which holds these numbers in 256 bits itself
		return types.NewTx(&types.SetCodeTx{
			ChainID: uint256.MustFromBig(tx.ChainId()), Nonce: tx.Nonce(), GasTipCap: uint256.MustFromBig(tx.GasTipCap()),
			GasFeeCap: uint256.MustFromBig(tx.GasFeeCap()), Gas: gas, To: *tx.To(), Value: uint256.MustFromBig(tx.Value()),
			Data: tx.Data(), AccessList: list, AuthList: tx.SetCodeAuthorizations(),
		})
	}
	return tx
}
