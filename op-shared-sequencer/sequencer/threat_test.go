package sequencer

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// A leader proposes a valid subblock for a place that is taken: in the open slot, and then in the sealed one.
func TestLeaderCannotRewriteAgreed(t *testing.T) {
	inSet(t, 2, 3, func(t *testing.T, s *set) {
		s.slot(0)
		honest := s.ops[0]
		rival := s.propose(1)
		require.NoError(t, honest.seq.Verify(bg, rival))
		honest.a().sendPlain(1)
		agreed := s.propose(0)
		require.NotEqual(t, agreed.Hash(), rival.Hash())
		s.agree(agreed)

		after := func(last *sequence.Subblock) *sequence.Subblock {
			moved := clone(t, rival)
			moved.Parent = last.Hash()
			return moved
		}
		require.ErrorIs(t, honest.seq.Verify(bg, rival), slots.ErrOutOfPlace)
		require.ErrorContains(t, honest.seq.Verify(bg, after(agreed)), "is not sealed yet")
		rest := s.slot(0)
		require.ErrorIs(t, honest.seq.Verify(bg, after(rest[len(rest)-1])), slots.ErrNotReady)
		s.slot(1)
		require.NotZero(t, honest.a().includes(agreed.Steps[0].Transactions[0]))
	})
}

// A limit that the threat model states: a bundle's unmarked transactions are valid on their own, and voters cannot tell whether
// a leader got one from its mempool.
func TestLeaderCanUnbundle(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		leader, honest := s.ops[0], s.ops[1]
		_, onA, onB := honest.crossing(0, honest.now()+60)
		leader.a().engine.AddToPool(onA)
		s.slot(0)
		s.slot(1)
		require.NotZero(t, honest.a().includes(onA))
		require.Zero(t, honest.b().includes(onB))
	})
}

// An operator's L1 node serves a branch that L1 does not have.
func TestFalseL1ConvincesNobodyElse(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		honest, misled := s.ops[0], s.ops[1]
		origin := honest.a().head().L1Origin
		forged := newL1Chain(honest.genesis)
		forged.at(origin.Number)
		forged.reorg(origin.Number + 1)
		misled.stop()
		for _, c := range misled.chains {
			c.view = &l1View{l1: forged}
		}
		misled.start()
		misled.run(3 * time.Second)
		sub := s.propose(1)
		for ; sub.Openings[0].L1Origin == origin; sub = s.propose(1) {
			s.agree(sub)
		}
		require.ErrorIs(t, honest.seq.Verify(bg, sub), slots.ErrAttributes)
	})
}

// An operator's engine gives an account ether that it does not have.
func TestFalseStateConvincesNobodyElse(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		honest, misled := s.ops[0], s.ops[1]
		key, err := crypto.ToECDSA(crypto.Keccak256([]byte("without ether")))
		require.NoError(t, err)
		misled.stop()
		misled.a().engine = enginefake.New(chainA, misled.genesis, crypto.PubkeyToAddress(key.PublicKey))
		misled.start()
		misled.run(3 * time.Second)
		misled.a().engine.AddToPool(enginefake.Tx(key, chainA, 0))
		sub := s.propose(1)
		require.Len(t, sub.Transactions(chainA), 1)
		require.ErrorIs(t, honest.seq.Verify(bg, sub), slots.ErrTransaction)
	})
}
