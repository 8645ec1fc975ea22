package sequencer

import (
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
)

// An envelope's sender earns credit with the gas that its own transactions used, whatever a leader says.
func TestDecryptedBundleEarnsCredit(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		s.setParams("bundles.encrypted=true")
		w := s.ops[0]
		own := item(w.a(), enginefake.Tx(accounts[0], chainA, 0))
		hash := w.encrypted(0, own, item(w.b(), enginefake.Tx(accounts[1], chainB, 0)))
		s.ripen()
		sub := s.propose(0)
		paid := sub.Lane.Verdicts[0].Paid
		lie := clone(t, sub)
		lie.Lane.Verdicts[0].Paid++
		err := s.ops[1].seq.Verify(bg, lie)
		require.ErrorIs(t, err, lane.ErrRefused)
		require.ErrorContains(t, err, "has its sender pay for")

		s.agree(sub)
		s.runsLater(hash)
		require.Positive(t, paid)
		require.Equal(t, w.status(hash).Items[0].GasUsed, paid)
		for _, w := range s.ops {
			require.Equal(t, []lane.Account{{Address: crypto.PubkeyToAddress(accounts[0].PublicKey), Credit: 2 * paid}}, w.lane.State().Accounts)
		}
	})
}
