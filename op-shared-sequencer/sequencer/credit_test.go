package sequencer

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
)

// A sender has credit at every operator, whoever has led. The relay is the operator's expense, and earns it none.
func TestBundlesEarnCredit(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		for _, w := range s.ops {
			w.seq.slots.Builder.Credit = credit.NewBook(time.Now)
		}
		leader := s.ops[0]
		hash := leader.bundle(leader.now()+20, item(leader.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Send(chainB))), relayOn(leader.b()))
		s.slot(0)
		earned := 2 * leader.status(hash).Items[0].GasUsed
		sender := crypto.PubkeyToAddress(accounts[0].PublicKey)
		for i, w := range s.ops {
			require.EqualValues(t, 1, w.seq.slots.Builder.Credit.Uncovered(credit.Attempts, credit.Work{sender: earned + 1}), "operator %d", i)
		}
	})
}
