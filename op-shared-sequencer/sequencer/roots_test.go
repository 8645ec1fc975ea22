package sequencer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

func TestSealsStateRootsFromVersion3(t *testing.T) {
	inSet(t, 4, 1, func(t *testing.T, s *set) {
		s.atVersion(protocol.V2)
		require.False(t, s.slot(0)[0].Seals[0].HasRoots())

		s.atVersion(protocol.V3)
		sub := s.propose(1)
		require.True(t, sub.Seals[1].HasRoots())
		for _, change := range []func(*sequence.Seal){
			func(seal *sequence.Seal) { seal.StateRoot[0]++ },
			func(seal *sequence.Seal) { seal.WithdrawalsRoot[0]++ },
			func(seal *sequence.Seal) { seal.BlockHash[0]++ },
		} {
			lie := clone(t, sub)
			change(&lie.Seals[1])
			require.ErrorIs(t, s.ops[0].seq.Verify(bg, lie), slots.ErrResult)
		}
		s.agree(sub)
		s.same()
	})
}
