package agreed

import (
	"fmt"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"

	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

func testGenesis(n int) *operators.Genesis {
	g := &operators.Genesis{Set: "test", Time: time.Unix(1_700_000_000, 0), Chains: []sequence.ChainID{901}}
	for i := range n {
		key := ed25519.GenPrivKeyFromSecret([]byte{byte(i)}).PubKey().Bytes()
		g.Operators = append(g.Operators, operators.Operator{
			Name: fmt.Sprint(i), Address: common.Address{byte(i + 1)}, ConsensusKey: operators.ConsensusKey(key), Power: 10,
		})
	}
	return g
}

// history drives a state as blocks would.
type history struct {
	t     require.TestingT
	state *State
	rules Rules
	round int32          // that the newest block was agreed on in
	down  map[Voter]bool // who does not vote or lead
}

func newHistory(t require.TestingT, n int) *history {
	return &history{t: t, state: Genesis(testGenesis(n)), rules: Rules{Misses: 3, Signs: 20}, down: map[Voter]bool{}}
}

// next agrees on a block in the first round whose leader is up.
func (h *history) next() {
	votes := []abci.VoteInfo{}
	if last := h.state.Last; last != nil {
		for _, v := range last.Validators {
			flag := cmtproto.BlockIDFlagCommit
			if h.down[Voter(v.Address)] {
				flag = cmtproto.BlockIDFlagAbsent
			}
			votes = append(votes, abci.VoteInfo{Validator: types.TM2PB.Validator(v), BlockIdFlag: flag})
		}
	}
	commit := abci.CommitInfo{Round: h.round, Votes: votes}
	vals := h.state.Now.Copy()
	h.round = 0
	for h.down[Proposer(vals)] || h.round == 0 && h.state.Turns[Proposer(vals)].Short {
		vals.IncrementProposerPriority(1)
		h.round++
	}
	sub := &sequence.Subblock{Slot: sequence.Slot(h.state.Height + 1)}
	after, _, err := h.state.Advance(&Block{Signed: &operators.SignedSubblock{Subblock: sub}, Creator: Proposer(vals), Votes: commit}, h.rules)
	require.NoError(h.t, err)
	h.state = after
}

func (s *State) likely(ahead int) Voter {
	return s.Leader(s.Height+1+uint64(ahead), func(v Voter) bool { return s.Turns[v].Short })
}

func (h *history) until(n int, cond func() bool) int {
	for i := range n {
		if cond() {
			return i
		}
		h.next()
	}
	require.Fail(h.t, "it does not happen", "within %d heights", n)
	return 0
}

func TestTurns(t *testing.T) {
	h := newHistory(t, 4)
	for range 10 {
		h.next()
	}
	gone := Proposer(h.state.Next)
	h.down[gone] = true
	short := func() bool { return h.state.Turns[gone].Short }
	require.InDelta(t, 12, h.until(20, short), 3, "its third turn in a row is missed")
	require.Equal(t, 1, h.state.Shortened())
	for i := range 8 {
		leader := h.state.likely(i)
		require.NotEqual(t, gone, leader)
	}
	for range 100 {
		h.next()
	}
	require.True(t, short(), "its turns stay shortened")

	// When it has voted for a while, its turns have their full length again, on probation.
	h.down[gone] = false
	back := h.until(200, func() bool { return !short() })
	require.InDelta(t, h.rules.Signs, back, 6)
	h.down[gone] = true
	require.LessOrEqual(t, h.until(20, short), 8, "one more miss is enough")
	h.down[gone] = false
	require.InDelta(t, 2*h.rules.Signs, h.until(200, func() bool { return !short() }), 6, "and it takes longer")
	// A subblock of its own ends the probation.
	h.until(8, func() bool { return h.state.Creator == gone })
	h.next()
	require.Zero(t, h.state.Turns[gone])
}

// A turn that was still short is no miss on probation. Leaders recur with a period that can divide the votes needed,
// so such a miss would recur, too.
func TestTurnsComeBackInEveryPhase(t *testing.T) {
	for n := 4; n <= 7; n++ {
		for phase := range n {
			h := newHistory(t, n)
			gone := Proposer(h.state.Now)
			h.down[gone] = true
			h.until(40, func() bool { return h.state.Turns[gone].Short })
			for range phase {
				h.next()
			}
			h.down[gone] = false
			h.until(int(h.rules.Signs)+2*n, func() bool { return h.state.Creator == gone })
		}
	}
}

// An operator whose vote is missing now and then has its full turns again soon. One that misses half of
// the votes has not.
func TestTurnsOfLateVoters(t *testing.T) {
	for every, back := range map[int]bool{10: true, 4: true, 2: false} {
		h := newHistory(t, 4)
		gone := Proposer(h.state.Now)
		h.down[gone] = true
		h.until(20, func() bool { return h.state.Turns[gone].Short })
		needed := 0
		for ; needed < 200 && h.state.Turns[gone].Short; needed++ {
			h.down[gone] = needed%every == 0
			h.next()
		}
		require.Equal(t, back, needed < 3*int(h.rules.Signs), "a vote in %d is missing: %d heights", every, needed)
	}
}

// When more miss their turns than may be faulty, nobody is blamed.
func TestTurnsWithNothingToPropose(t *testing.T) {
	h := newHistory(t, 4)
	for range 3 {
		h.next()
	}
	vals := h.state.Now.Copy()
	for range 2 {
		h.down[Proposer(vals)] = true
		vals.IncrementProposerPriority(1)
	}
	h.next()
	require.EqualValues(t, 2, h.round)
	clear(h.down)
	h.next()
	for v, turn := range h.state.Turns {
		require.Zero(t, turn.Missed, "%x", v)
	}
}

// An agreement decodes to the state that was encoded, whatever happened before.
func TestAgreementRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := newHistory(t, rapid.IntRange(1, 7).Draw(t, "operators"))
		for range rapid.IntRange(1, 30).Draw(t, "heights") {
			up := 0
			for _, v := range h.state.Now.Validators {
				down := rapid.IntRange(0, 3).Draw(t, "down") == 0
				h.down[Voter(v.Address)] = down
				if !down {
					up++
				}
			}
			if up == 0 {
				clear(h.down)
			}
			h.next()
		}
		data, err := h.state.Encode([][]byte{{1}, {2, 3}})
		require.NoError(t, err)
		back, votes, err := Decode(data)
		require.NoError(t, err)
		require.Equal(t, [][]byte{{1}, {2, 3}}, votes)
		again, err := back.Encode(votes)
		require.NoError(t, err)
		require.Equal(t, data, again)
		for i := range 10 { // and it goes on in the same way
			require.Equal(t, h.state.likely(i), back.likely(i))
		}
	})
}

func FuzzDecodeAgreement(f *testing.F) {
	h := newHistory(f, 4)
	for range 5 {
		h.next()
	}
	data, err := h.state.Encode([][]byte{{1}})
	require.NoError(f, err)
	f.Add(data)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		if s, _, err := Decode(data); err == nil {
			s.likely(0)
		}
	})
}

func TestReady(t *testing.T) {
	chains := []sequence.ChainID{902, 901, 1 << 60, 902}
	back, err := decodeReady(encodeReady(chains))
	require.NoError(t, err)
	require.Equal(t, []sequence.ChainID{901, 902, 1 << 60}, back)
	none, err := decodeReady(encodeReady(nil))
	require.NoError(t, err)
	require.Empty(t, none)

	var many []sequence.ChainID
	for i := range 2 * operators.MaxChains {
		many = append(many, 1<<63+sequence.ChainID(i))
	}
	enc := encodeReady(many)
	require.LessOrEqual(t, len(enc), maxReadyBytes)
	back, err = decodeReady(enc)
	require.NoError(t, err)
	require.Len(t, back, operators.MaxChains)

	for name, bad := range map[string][]byte{
		"empty": {}, "too long": make([]byte, maxReadyBytes+1), "trailing": append(encodeReady(chains), 0), "no list": {0x05},
		"descending": {0xc2, 2, 1}, "twice": {0xc2, 2, 2}, "leading zero": {0xc3, 0x82, 0, 1},
	} {
		_, err := decodeReady(bad)
		require.Error(t, err, name)
	}
}

func FuzzDecodeReady(f *testing.F) {
	f.Add(encodeReady([]sequence.ChainID{1, 901}))
	f.Fuzz(func(t *testing.T, data []byte) {
		if chains, err := decodeReady(data); err == nil {
			require.Equal(t, data, encodeReady(chains), "one encoding only")
		}
	})
}

func TestBlockHasRoom(t *testing.T) {
	p := types.DefaultConsensusParams()
	room := types.MaxDataBytes(maxBlockBytes, p.Evidence.MaxBytes, operators.MaxOperators)
	require.Greater(t, room, int64(MaxSubblockBytes+MaxCarried*600+64<<10))
}

func TestFramedVotesAtTheirLimit(t *testing.T) {
	want := Extension{Ready: []sequence.ChainID{901}, Lane: []byte{1, 2}}
	frames, err := protocol.DecodeFrames(want.Encode(protocol.V2))
	require.NoError(t, err)
	for size := 1; ; size++ {
		data := append(frames, protocol.Frame{Kind: 9, Data: make([]byte, size)}).Encode()
		got, err := DecodeExtension(data, protocol.V2)
		if len(data)-len(frames[0].Data)-len(want.Lane) > maxFramingBytes {
			require.ErrorContains(t, err, "at most 256")
			break
		}
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	_, err = DecodeExtension(want.Encode(protocol.V1), protocol.V2)
	require.Error(t, err)
	_, err = DecodeExtension(want.Encode(protocol.V2), protocol.V1)
	require.Error(t, err)
}

func TestUpdateHasOnePlace(t *testing.T) {
	update := (&operators.Update{Entries: []operators.Entry{{Chain: 901}}}).Encode()
	with, err := readCarried([][]byte{update}, true)
	require.NoError(t, err)
	require.NotNil(t, with.update)
	require.Len(t, with.results, 2)

	with, err = readCarried([][]byte{update}, false)
	require.ErrorContains(t, err, "sealing subblock")
	require.Nil(t, with.update)
	with, err = readCarried([][]byte{update, update}, true)
	require.ErrorContains(t, err, "directly")
	require.Equal(t, []uint32{0, 0, 1}, []uint32{with.results[0].Code, with.results[1].Code, with.results[2].Code})
}

func TestHadTurn(t *testing.T) {
	s := Genesis(testGenesis(4))
	first := Proposer(s.Now)
	second := Proposer(s.Now.CopyIncrementProposerPriority(1))
	require.True(t, s.hadTurn(first, 0))
	require.False(t, s.hadTurn(second, 0))
	require.True(t, s.hadTurn(second, 1))
	require.True(t, s.hadTurn(first, 1), "its block can be agreed on in a later round")
}
