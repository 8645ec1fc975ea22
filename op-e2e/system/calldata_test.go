package system

import (
	"context"
	"testing"

	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// TestFullBlocks: three chains each get a block's worth of calldata at once, which together is more than a subblock
// may hold. The set includes all of it.
//
// Stage: all
func TestFullBlocks(t *testing.T) {
	const (
		size = 130_000 // just below the pool's limit
		each = 45      // fills a block of 60 Mgas
		gas  = params.TxGas + size*params.TxCostFloorPerToken
	)
	s := start(t, func(c *devnet.Config) {
		c.Chains = []uint64{chainA, chainB, 903}
		c.Operators = 2
		c.NoBatcher = true
	})
	user := s.user(1)
	sendToAll := func(tx devnet.Tx) {
		signed := s.signed(user, tx)
		for _, o := range s.Operators() {
			err := o.Client(tx.Chain).SendTransaction(s.ctx, signed)
			if o.Index() == 0 { // the others may have it from there
				require.NoError(t, err)
			}
		}
	}
	for _, chain := range s.Chains() {
		for n := range uint64(each) {
			sendToAll(devnet.Tx{Chain: chain, Nonce: n + 1, Gas: gas, Data: make([]byte, size)})
		}
	}
	for _, chain := range s.Chains() {
		sendToAll(devnet.Tx{Chain: chain}) // the others have waited for nonce 0
	}
	for _, o := range s.Operators() {
		for _, chain := range s.Chains() {
			engine := o.Client(chain)
			s.until("all transactions to be included", func(ctx context.Context) (bool, error) {
				nonce, err := engine.NonceAt(ctx, user.Address, nil)
				return nonce > each, err
			})
		}
	}
}
