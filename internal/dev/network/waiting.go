package network

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Work waits in the chains' mempools, and in the bundle pool, which has remote transactions too.

// Send gives a transaction to the gateway. Unless that refuses it, the next slot will try it.
func (c *Chain) Send(tx *types.Transaction) error {
	raw, err := tx.MarshalBinary()
	if err != nil {
		return err
	}
	if err := c.network.Ask(c.Gateway, nil, "eth_sendRawTransaction", hexutil.Bytes(raw)); err != nil {
		return err
	}
	c.sent.Send(core.NewTxsEvent{Txs: []*types.Transaction{tx}})
	if isFromDepositor(tx) {
		return c.moveToBundlePool(tx, raw)
	}
	return c.settleMempool()
}

// isFromDepositor says that each block's deposit uses a nonce of the sender. The mempool takes that for a gap, and would wait for ever.
func isFromDepositor(tx *types.Transaction) bool {
	_, r, s := tx.RawSignatureValues()
	from, _ := impersonated(r, s) // nobody has its key
	return from == derive.L1InfoDepositerAddress
}

func (c *Chain) moveToBundlePool(tx *types.Transaction, raw []byte) error {
	pool := c.network.pool
	if !c.node.Backend().TxPool().Has(tx.Hash()) { // the gateway has put it there
		return nil
	}
	if _, err := c.Drop(func(other *types.Transaction) bool { return other.Hash() == tx.Hash() }); err != nil {
		return err
	}
	_, err := pool.Add(bundlepool.WalletTxBundle(c.ID, raw, pool.Slot()+bundlepool.DefaultConfig().MaxAhead))
	return err
}

// mempool returns the chain's transactions in the order of their arrival.
func (c *Chain) mempool() (all []*types.Transaction) {
	pending, queued := c.node.Backend().TxPool().Content()
	for _, txs := range pending {
		all = append(all, txs...)
	}
	for _, txs := range queued {
		all = append(all, txs...)
	}
	slices.SortFunc(all, byArrival)
	return all
}

func (c *Chain) replaceMempool(txs []*types.Transaction) error {
	if err := c.settleMempool(); err != nil { // it takes in the transactions of reverted blocks
		return err
	}
	pool := c.node.Backend().TxPool()
	pool.Clear()
	pool.Add(txs, true) // it may refuse one that followed a dropped one
	return nil
}

// settleMempool returns when the mempool has the newest state, and has found out which transactions can run.
func (c *Chain) settleMempool() error { return c.node.Backend().TxPool().Sync() }

// NextNonce returns an account's nonce after its waiting transactions. Only the gateway counts those in the bundle pool.
func (c *Chain) NextNonce(account common.Address) (uint64, error) {
	n := c.network
	if err := n.openSlot(); err != nil {
		return 0, err
	}
	if n.pool.Stats().Pending == 0 {
		return c.node.Backend().APIBackend.GetPoolNonce(n.ctx, account)
	}
	var next hexutil.Uint64
	err := n.Ask(c.Gateway, &next, "eth_getTransactionCount", account, "pending")
	return uint64(next), err
}

// HasWork says whether a transaction or a bundle waits that the next slot would try.
func (n *Network) HasWork() bool {
	return n.pool.Stats().Pending > 0 || slices.ContainsFunc(n.chains, func(c *Chain) bool {
		pending, _ := c.node.Backend().TxPool().Stats()
		return pending > 0
	})
}

// remoteTransactions are those of wallets in the bundle pool.
func (n *Network) remoteTransactions() []*bundlepool.Entry {
	isBundle := func(e *bundlepool.Entry) bool { return !bundlepool.IsWalletTx(e.Bundle) }
	return slices.DeleteFunc(slices.Clone(n.pool.Pending(n.pool.Slot())), isBundle)
}

// waiting yields the chain's transactions in both pools with their senders, in the order of their arrival.
func (c *Chain) waiting(yield func(common.Address, *types.Transaction) bool) {
	all := c.mempool()
	for _, e := range c.network.remoteTransactions() {
		if e.Bundle.Items[0].Chain == c.ID {
			all = append(all, e.Transactions[0])
		}
	}
	slices.SortFunc(all, byArrival)
	signer := c.Signer()
	for _, tx := range all {
		from, _ := types.Sender(signer, tx) // a pool has checked it
		if !yield(from, tx) {
			return
		}
	}
}

func byArrival(a, b *types.Transaction) int { return a.Time().Compare(b.Time()) }

// advancePool tells the bundle pool the slot. Bundles expire as their senders have asked, but a wallet's transaction waits
// for as long as it would in a mempool.
func (n *Network) advancePool(to sequence.Slot) {
	waiting := n.remoteTransactions()
	n.pool.Advance(to)
	for _, e := range waiting {
		if e.Bundle.Expiry < to {
			renewed := *e.Bundle
			renewed.Expiry = to + bundlepool.DefaultConfig().MaxAhead
			_, _ = n.pool.Add(&renewed) // otherwise its receipt says that it was dropped
		}
	}
}

const droppedByTest = "a test has dropped it"

// Drop removes the chain's waiting transactions that a function chooses, and says whether there were any.
func (c *Chain) Drop(chosen func(*types.Transaction) bool) (bool, error) {
	n, txs := c.network, c.mempool()
	found := slices.ContainsFunc(txs, chosen)
	for _, e := range n.remoteTransactions() {
		if e.Bundle.Items[0].Chain != c.ID || !chosen(e.Transactions[0]) {
			continue
		}
		found = true
		why := &bundlepool.Failure{Chain: c.ID, Reason: droppedByTest}
		if err := n.pool.Done(e.Hash, bundlepool.Outcome{Kind: bundlepool.Fail, Result: bundlepool.BundleResult{Failed: why}}); err != nil {
			return false, err
		}
	}
	return found, c.replaceMempool(slices.DeleteFunc(txs, chosen))
}

// gatewayPool hides mined transactions from the gateway. op-geth has them at once, and a test may have set their nonces back.
// It also hides those that a test has dropped, which anvil forgets.
type gatewayPool struct{ *bundlepool.Pool }

func (p gatewayPool) WalletTxByNonce(chain sequence.ChainID, from common.Address, nonce uint64) *bundlepool.WalletTx {
	return unlessHidden(p.Pool.WalletTxByNonce(chain, from, nonce))
}

func (p gatewayPool) WalletTxByHash(chain sequence.ChainID, hash common.Hash) *bundlepool.WalletTx {
	return unlessHidden(p.Pool.WalletTxByHash(chain, hash))
}

func unlessHidden(w *bundlepool.WalletTx) *bundlepool.WalletTx {
	mined := w.Live() && w.State != bundlepool.Pending
	dropped := w != nil && w.State == bundlepool.Failed && w.Reason == droppedByTest
	if mined || dropped {
		return nil
	}
	return w
}
