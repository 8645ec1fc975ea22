package bundlepool

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Lone is what became of a wallet transaction.
//
// Deprecated: use WalletTx.
type Lone = WalletTx

// LoneBundle is the bundle of a wallet transaction.
//
// Deprecated: use WalletTxBundle.
func LoneBundle(chain sequence.ChainID, tx []byte, expiry sequence.Slot) *sequence.Bundle {
	return WalletTxBundle(chain, tx, expiry)
}

// IsLone says whether a bundle is that of a wallet transaction.
//
// Deprecated: use IsWalletTx.
func IsLone(b *sequence.Bundle) bool { return IsWalletTx(b) }

// Deprecated: use WalletTxByHash.
func (p *Pool) LoneByHash(chain sequence.ChainID, hash common.Hash) *WalletTx {
	return p.WalletTxByHash(chain, hash)
}

// Deprecated: use WalletTxByNonce.
func (p *Pool) LoneByNonce(chain sequence.ChainID, from common.Address, nonce uint64) *WalletTx {
	return p.WalletTxByNonce(chain, from, nonce)
}

// Deprecated: use UndoneWalletTxs.
func (p *Pool) LoneUndone(chain sequence.ChainID, from common.Address) []*WalletTx {
	return p.UndoneWalletTxs(chain, from)
}

// Deprecated: use WalletTxWaits.
func (p *Pool) LoneWaits(chain sequence.ChainID, from common.Address) bool {
	return p.WalletTxWaits(chain, from)
}
