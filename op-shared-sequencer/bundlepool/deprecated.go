package bundlepool

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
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

// Measured takes the measure of a bundle that is about to arrive, or waits without one, and says whether it is news.
//
// Deprecated: pass the measure to AddMeasured or TakeMeasured, or afterwards to AttachMeasure.
func (p *Pool) Measured(bundle common.Hash, m *fees.Measure) bool {
	if p.promised.Contains(bundle) {
		return false
	}
	p.promised.Add(bundle, m)
	p.AttachMeasure(bundle, m)
	return true
}

// promisedMeasures turns a call of Measured into the argument of a later Add or Take. In a node it stays empty.
type promisedMeasures struct {
	*lru.Cache[common.Hash, *fees.Measure]
}

func newPromisedMeasures() promisedMeasures {
	const most = 4096
	return promisedMeasures{lru.NewCache[common.Hash, *fees.Measure](most)}
}

// of returns nil if the bundle has none.
func (c promisedMeasures) of(b *sequence.Bundle) *fees.Measure {
	if c.Len() == 0 || !IsWalletTx(b) { // its size is not checked yet, so hashing it may be costly
		return nil
	}
	m, _ := c.Peek(b.Hash())
	return m
}
