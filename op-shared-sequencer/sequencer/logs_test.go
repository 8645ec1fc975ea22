package sequencer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// A transaction that succeeds without its log takes the other chain's with it, whatever the leader wants.
func TestRequiredLogs(t *testing.T) {
	inVersion2(t, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		paying := func(account int, says string) *sequence.Bundle {
			return &sequence.Bundle{Expiry: w.now() + 20, Items: []sequence.BundleItem{
				{Chain: chainA, Transaction: enginefake.Tx(accounts[account], chainA, 0, enginefake.Log("paid"))},
				{Chain: chainB, Transaction: enginefake.Tx(accounts[account], chainB, 0, enginefake.Log(says))},
			}, Terms: &sequence.Terms{Logs: []sequence.RequiredLog{{Item: 1, Address: enginefake.Script, Data: []byte("delivered")}}}}
		}
		half, whole := paying(0, "failed"), paying(1, "delivered")
		_, err := w.pool.Add(whole)
		require.ErrorIs(t, err, bundlepool.ErrVersion)
		w.pool.SetProtocol(protocol.V2)
		for _, b := range []*sequence.Bundle{half, whole} {
			_, err := w.pool.Add(b)
			require.NoError(t, err)
		}

		sub := s.propose(0)
		require.Len(t, sub.Steps, 2)
		require.Equal(t, whole.Hash(), sub.Steps[0].Bundle)
		for says, change := range map[string]func(bad *sequence.Subblock){
			"the steps are not bundle": func(bad *sequence.Subblock) { bad.Steps[0].Terms = nil },
			"required log 0":           func(bad *sequence.Subblock) { forge(bad, func(t *sequence.Terms) { t.Logs[0].Item = 0 }) },
		} {
			bad := clone(t, sub)
			change(bad)
			err := s.ops[1].seq.Verify(bg, bad)
			require.ErrorIs(t, err, slots.ErrBundle)
			require.ErrorContains(t, err, says)
		}
		s.agree(sub)
		s.same()
		require.Zero(t, w.a().includes(half.Items[0].Transaction))
		require.NotZero(t, w.a().includes(whole.Items[0].Transaction))
	})
}
