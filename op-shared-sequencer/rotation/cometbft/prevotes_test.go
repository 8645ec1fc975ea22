package cometbft

import (
	"bytes"
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
)

// Block 1 is proposed, 2 is made up, and 0 is none. The first vote is this operator's.
func TestPrevoteForAnotherBlockIsAgainst(t *testing.T) {
	set, keys := types.RandValidatorSet(4, 1)
	for _, blocks := range [][]byte{{1, 1, 0, 2}, {1, 1, 1, 2}, {0, 1, 1, 1}, {2, 1, 1, 1}} {
		votes, want := types.NewVoteSet("set", 1, 0, cmtproto.PrevoteType, set), map[lineup.Voter]bool{}
		for i, block := range blocks {
			var id types.BlockID
			if hash := bytes.Repeat([]byte{block}, 32); block > 0 {
				id = types.BlockID{Hash: hash, PartSetHeader: types.PartSetHeader{Total: 1, Hash: hash}}
			}
			vote, err := types.MakeVote(keys[i], "set", int32(i), 1, 0, cmtproto.PrevoteType, id, time.Unix(1, 0))
			require.NoError(t, err)
			_, err = votes.AddVote(vote)
			require.NoError(t, err)
			want[lineup.Voter(vote.ValidatorAddress)] = block == 1
		}
		require.Equal(t, want, forProposal(votes, lineup.Voter(set.Validators[0].Address)), "%v", blocks)
	}
}
