package system

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// auction: of two bundles with one nonce, the one with the higher tip wins although it comes later.
func auction(s *scenario) {
	bidder, operator := s.user(9), s.sequencer()
	slot := func() hexutil.Uint64 {
		st, err := operator.Status(s.ctx)
		require.NoError(s.t, err)
		return st.Slot
	}
	for ahead := hexutil.Uint64(2); ; ahead *= 2 {
		nonce, err := s.Nonce(s.ctx, chainA, bidder.Address)
		require.NoError(s.t, err)
		first := slot() + ahead
		var last common.Hash
		for _, tip := range []int64{1e6, 1e9} {
			args, _, err := s.NewBundle().Tx(bidder, devnet.Tx{Chain: chainA, To: bidder.Address, Tip: big.NewInt(tip)}).Sign(s.ctx)
			require.NoError(s.t, err)
			args.FirstSlot, args.ExpirySlot = &first, new(first+100)
			sent, err := operator.SendBundle(s.ctx, args)
			if err != nil && slot() >= first { // the lower bid has used the nonce
				break
			}
			require.NoError(s.t, err)
			last = sent.BundleHash
		}
		inTime := slot() < first
		st, err := s.AwaitBundle(s.ctx, last)
		require.NoError(s.t, err)
		if inTime { // else the machine was busy, and the bids were not in one auction
			require.Contains(s.t, executedStates, st.State, "%+v", st.Failure)
			used, err := s.Nonce(s.ctx, chainA, bidder.Address)
			require.NoError(s.t, err)
			require.Equal(s.t, nonce+1, used, "the lower bid has not run")
			return
		}
		require.NoError(s.t, s.AwaitSlots(s.ctx, 2))
	}
}
