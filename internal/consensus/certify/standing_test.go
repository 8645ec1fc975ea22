package certify

import (
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func registered(registry byte, members ...byte) *operators.Set {
	g := &operators.Genesis{Set: "paid", Time: time.Unix(1, 0), Chains: []sequence.ChainID{901}, Params: protocol.Default()}
	g.Params.Registry[0] = registry
	for _, m := range members {
		g.Operators = append(g.Operators, operators.Operator{Name: "n", Address: common.Address{m}, Power: 1})
	}
	return operators.NewSet(g)
}

// work adds a height, after which the set is this one. Each voter's power is its number.
func (h *history) work(after *operators.Set, leader byte, voters ...byte) client.Standing {
	turn, before := Turn{Leader: common.Address{leader}}, h.state
	for _, v := range voters {
		turn.Votes = append(turn.Votes, client.Signer{Address: common.Address{v}, Power: hexutil.Uint64(v)})
	}
	h.state = h.agree(slotOf(1, 0)[1], after).WithStanding(before, after, turn)
	return h.state.Standing
}

func TestStanding(t *testing.T) {
	h := &history{set: registered(0, 1, 2, 3)}
	require.Zero(t, h.work(h.set, 1, 1, 2))
	require.Zero(t, h.state.Statement.Extension)
	plain, err := h.state.Encode()
	require.NoError(t, err)
	h.state, err = Decode(plain)
	require.NoError(t, err)

	row := func(member byte, since, points hexutil.Uint64) client.Work {
		return client.Work{Address: common.Address{member}, Since: since, Points: points}
	}
	first := h.work(registered(7, 1, 2, 3), 1, 1, 2, 3)
	data, err := h.state.Encode()
	require.NoError(t, err)
	h.state, err = Decode(data)
	require.NoError(t, err)
	second := h.work(registered(7, 2, 3, 4), 3, 1, 3, 9)
	require.Equal(t, []client.Work{row(1, 2, 7), row(2, 2, 2), row(3, 2, 3)}, first.Work)
	require.Equal(t, []client.Work{row(1, 2, 8), row(2, 2, 2), row(3, 2, 19), row(4, 3, 0)}, second.Work)
	require.Equal(t, second.Hash(), h.state.Statement.Extension)

	// Operator 1 is remembered until 64 others have left after it.
	has := func(s client.Standing) bool {
		return slices.ContainsFunc(s.Work, func(w client.Work) bool { return w.Address == common.Address{1} })
	}
	for member := range byte(maxGone) {
		require.True(t, has(h.work(registered(7, 2, 3, 4+member), 2)))
	}
	require.False(t, has(h.work(registered(7, 2, 3), 2)))
	require.Equal(t, row(1, 3+maxGone+2, 0), h.work(registered(7, 1, 2, 3), 2).Work[0])
	require.Equal(t, []client.Work{row(2, 3+maxGone+3, 0)}, h.work(registered(8, 2), 2).Work, "another registry starts anew")
}
