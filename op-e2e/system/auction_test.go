package system

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// auction: of two bundles with one nonce, the one with the higher tip wins although it comes later.
func auction(s *scenario) {
	c := s.crowd(chainA)
	c.hold()
	var bids []*types.Transaction
	for _, tip := range []int64{1e6, 1e9} {
		bids = append(bids, c.bundled(s.user(0), devnet.Tx{Chain: chainA, To: common.Address{1}, Tip: big.NewInt(tip)}))
	}
	c.throttle(0)
	s.until("a bid to win", func(context.Context) (bool, error) {
		return s.included(chainA, bids[0].Hash()) || s.included(chainA, bids[1].Hash()), nil
	})
	require.True(s.t, s.included(chainA, bids[1].Hash()), "the lower bid has won")
}
