package relay

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Given makes a relayer that hands out another operator's transactions in their order. It fails for one that is not what a
// relayer with the configuration makes, but for its signer and nonce. cfg must have its gas.
func Given(txs [][]byte, cfg Config) *Relayer {
	cfg.Tip = cmp.Or(cfg.Tip, new(big.Int))
	return &Relayer{cfg: cfg, sign: func(dest sequence.ChainID, want *types.DynamicFeeTx) (*types.Transaction, error) {
		tx := new(types.Transaction)
		if len(txs) == 0 || tx.UnmarshalBinary(txs[0]) != nil || tx.Type() != types.DynamicFeeTxType {
			return nil, errors.New("the leader has no transaction for it")
		}
		txs, want.Nonce = txs[1:], tx.Nonce()
		// The signature too: an engine would take a huge one for a full block.
		signer := types.LatestSignerForChainID(dest.ID().ToBig())
		if _, err := types.Sender(signer, tx); err != nil || signer.Hash(tx) != signer.Hash(types.NewTx(want)) {
			return nil, fmt.Errorf("the leader's transaction %s is not the one for it", tx.Hash())
		}
		return tx, nil
	}}
}
