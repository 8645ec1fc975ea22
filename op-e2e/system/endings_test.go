package system

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// endTogether: a bundle that fails is pending until it has ended for the set. Each operator then has the reason, also
// one that never tried it.
func endTogether(s *scenario) {
	b, _ := s.spoilt(s.user(2), chainA, chainB)
	hash, err := b.Send(s.ctx)
	require.NoError(s.t, err)
	for _, o := range s.Operators()[:liar] { // the liar's sequencer does not learn who has led
		s.failsFinally(o, hash)
	}
}

func (s *scenario) failsFinally(o *devnet.Operator, hash common.Hash) {
	client := o.RPC()
	s.until(fmt.Sprintf("operator %d to end the bundle", o.Index()), func(ctx context.Context) (bool, error) {
		st, err := client.BundleStatus(ctx, hash)
		if err != nil || st.State == bundlepool.Pending {
			return false, err
		}
		require.Equal(s.t, bundlepool.Failed, st.State)
		require.Equal(s.t, new(true), st.Final)
		require.Contains(s.t, st.Failure.Reason, "ZeroAddress()")
		return true, nil
	})
}
