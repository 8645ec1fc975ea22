package sequencer

import (
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A chain's owner, who gets its tips back, asks for more relays than the budget holds. However the second leader has come to know
// of the first one's subblock, the relayers lose no more than that.
func TestLeadersShareOneSubsidy(t *testing.T) {
	const holds = 1_000_000_000 // wei: an hour's worth
	// Each case ends with the slot of the first subblock stored.
	for name, goOn := range map[string]func(s *set, first *sequence.Subblock){
		"draft after the commit": func(s *set, first *sequence.Subblock) {
			s.agree(first)
			s.agree(s.propose(1))
		},
		"draft during the vote": func(s *set, first *sequence.Subblock) {
			s.verify(first)
			s.ops[1].seq.Lead(nil)
			s.ops[1].run(30 * time.Millisecond)
			s.commit(first)
			s.agree(s.propose(1))
		},
		"agreed without its vote": func(s *set, first *sequence.Subblock) {
			s.verify(first, 1)
			s.commit(first)
			s.agree(s.propose(1))
		},
		"agreed while its engine was down": func(s *set, first *sequence.Subblock) {
			down := s.ops[1].b().engine
			down.SetDown(true)
			s.verify(first, 1)
			s.commit(first)
			last := s.propose(0)
			s.verify(last, 1)
			s.commit(last)
			down.SetDown(false)
			s.ops[1].run(5 * time.Second)
			require.EqualValues(s.t, 1, s.ops[1].seq.slots.Builder.Subsidy.At(first.Slot).Filled(chainA), "a worst case raises no quote")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 2, 2, func(t *testing.T, s *set) {
				s.slot(0)
				var counted int64
				for i, w := range s.ops {
					w.seq.slots.Builder.Subsidy = subsidy.New(24*holds/1e18, func(_ sequence.ChainID, _, loss *big.Int) {
						if i == 0 {
							counted += loss.Int64()
						}
					})
					for user := 20; user < 140; user++ {
						tx := &types.DynamicFeeTx{Gas: 100_000, GasTipCap: big.NewInt(100_000), GasFeeCap: big.NewInt(200_000)}
						w.bundle(w.now()+20, item(w.a(), enginefake.Sign(accounts[user], chainA, tx, enginefake.Send(chainB))), relayOn(w.b()))
					}
				}
				first := s.propose(0)
				require.False(t, first.Last())
				goOn(s, first)
				s.slot(1)

				var spent int64
				for _, c := range s.ops[0].committed {
					for i, st := range c.Subblock.Steps {
						if st.Relay {
							spent += int64(c.Results[i][0].GasUsed) * enginefake.BaseFee
						}
					}
				}
				require.Greater(t, spent, int64(holds*9/10))
				require.LessOrEqual(t, spent, int64(holds+holds/3600), "with the next slot's refill")
				require.Equal(t, spent, counted)
			})
		})
	}
}
