package derive

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// CheckLagoonBundle says whether nuts.LagoonNUTBundleJSON can have this value. All nodes of a chain need the same
// transactions in Lagoon's first block, and releases of upstream have had different ones.
func CheckLagoonBundle(text []byte) error {
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields() // what this version ignores may change the block
	if err := strict.Decode(new(nutBundle)); err != nil {
		return err
	}
	bundle, err := readNUTBundle(forks.Lagoon, bytes.NewReader(text))
	if err != nil {
		return err
	}
	if len(bundle.Transactions) == 0 {
		return errors.New("no transactions")
	}
	_, err = bundle.toDepositTransactions()
	return err
}

// LagoonHashes returns the transactions that end Lagoon's first block with this bundle, or with upstream's if text is
// empty. A chain that is alone in its dependency set lacks the first and the last.
func LagoonHashes(text []byte) (hashes []common.Hash, _ error) {
	txs, _, err := LagoonActivationUpgradeTransactions(true)
	if err != nil {
		return nil, err
	}
	if len(text) > 0 {
		bundle, err := readNUTBundle("interop", bytes.NewReader(text)) // source hashes have the fork's former name
		if err != nil {
			return nil, err
		}
		given, err := bundle.toDepositTransactions()
		if err != nil {
			return nil, err
		}
		txs = slices.Replace(txs, 1, len(txs)-1, given...)
	}
	for _, tx := range txs {
		hashes = append(hashes, crypto.Keccak256Hash(tx))
	}
	return hashes, nil
}
