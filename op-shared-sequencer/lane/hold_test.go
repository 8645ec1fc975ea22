package lane_test

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// holding is a set with a key at protocol version 3.
func holding(t require.TestingT, n int) *set {
	s := keyed(t, n)
	s.agreeAt(protocol.V3, true)
	return s
}

// sealedOn is a new envelope with a transfer on each of some chains.
func (s *set) sealedOn(chains ...sequence.ChainID) []byte {
	b := s.bundle()
	b.Items = nil
	for _, c := range chains {
		tx := types.MustSignNewTx(key("user"), types.LatestSignerForChainID(big.NewInt(int64(c))), &types.DynamicFeeTx{Nonce: uint64(s.sent), Gas: 21000, To: &common.Address{}})
		raw, _ := tx.MarshalBinary()
		b.Items = append(b.Items, sequence.BundleItem{Chain: c, Transaction: raw})
	}
	return lanetest.Seal(s.state(), b, key("sender", s.sent))
}

func judging(kind sequence.VerdictKind) func(*lane.Decrypted) sequence.Verdict {
	return func(*lane.Decrypted) sequence.Verdict { return sequence.Verdict{Kind: kind} }
}

func trading(sub *sequence.Subblock, chain sequence.ChainID) *sequence.Subblock {
	with := *sub
	with.Steps = append(slices.Clip(sub.Steps), sequence.Step{Chain: chain, Transactions: [][]byte{{1}}})
	return &with
}

func TestOpenedInTheNextSubblock(t *testing.T) {
	for _, n := range []int{1, 4, 7} {
		s := holding(t, n)
		bundle := s.add(s.sealed())
		listing := s.propose(0)
		for _, l := range s.lanes {
			_, err := l.Check(listing)
			require.NoError(t, err)
			_, vote := l.Vote()
			require.Empty(t, append(vote, l.Shares()...), "no share leaves before the listing is committed")
		}
		s.commit(listing)
		require.Nil(t, s.lanes[0].Awaited())
		s.run(1)
		require.Equal(t, bundle, s.last.Steps[0].Bundle)
		require.Nil(t, s.lanes[0].Shares())
	}
}

// A leader has read the bundle, and tries each verdict in each round.
func TestNoRoundIsLenient(t *testing.T) {
	s := holding(t, 4)
	s.add(s.sealed())
	s.run(1)
	with := func(kind sequence.VerdictKind) *sequence.Subblock {
		s.verdict = judging(kind)
		return s.propose(0)
	}
	waits := []*sequence.Subblock{s.empty(), with(sequence.NoRoom), with(sequence.NoBlocks)}
	declined, ahead := with(sequence.Declined), trading(with(sequence.Ran), 901)
	slices.Reverse(ahead.Steps)
	for round := range 13 {
		s.lanes[1].Round(round, func(int) bool { return round%2 == 0 })
		for _, sub := range waits {
			s.refuses(trading(sub, 901), "holds its chains")
			s.accepts(trading(sub, 902))
		}
		s.refuses(declined, "is declined")
		s.refuses(ahead, "something else is in the place")
	}
	relays := with(sequence.NoRoom)
	relays.Lane.Verdicts[0].Relays = [][]byte{{1}}
	s.refuses(relays, "has relays")
}

// Chain 901 has a slot that 902 lacks. A leader that has read the first envelope has its own listed behind it.
func TestHoldsPassOnToLaterEnvelopes(t *testing.T) {
	s := holding(t, 4)
	first := s.add(s.sealedOn(902))
	second := s.add(s.sealedOn(901, 902))
	s.add(s.sealedOn(901))
	s.run(1)
	require.Len(t, s.state().Queue, 3)
	for _, kind := range []sequence.VerdictKind{sequence.Ran, sequence.Failed} {
		s.verdict = func(d *lane.Decrypted) sequence.Verdict {
			if d.Hash == first || d.Hash == second {
				return sequence.Verdict{Kind: sequence.NoBlocks}
			}
			return sequence.Verdict{Kind: kind}
		}
		sub := s.propose(0)
		sub.Results = sub.Results[:1]
		s.refuses(sub, "hold")
	}
	require.True(t, s.lanes[0].Holds(901))
	require.False(t, s.lanes[0].Holds(903))
}

// Votes make up for gossip that is lost. The chain is held meanwhile.
func TestSharesComeWithVotesToo(t *testing.T) {
	s := holding(t, 4)
	s.mute = true
	bundle := s.add(s.sealed())
	s.run(1)
	news := s.lanes[0].Awaited()
	require.NotNil(t, news)
	work, err := s.lanes[0].Plan(s.empty())
	require.NoError(t, err)
	require.Equal(t, []sequence.ChainID{901}, work.Closed)
	require.False(t, s.lanes[0].Outdated())
	s.run(2)
	require.Equal(t, bundle, s.last.Steps[0].Bundle)

	s.add(s.sealed())
	s.run(1)
	_, err = s.lanes[0].Plan(s.empty())
	require.NoError(t, err)
	require.NoError(t, s.lanes[0].TakeShares(s.lanes[1].Shares()))
	<-news
	require.True(t, s.lanes[0].Outdated(), "the draft could have opened it")
}

func TestDishonestSharings(t *testing.T) {
	s := holding(t, 4)
	s.mute = true
	bundle := s.add(s.sealed())
	s.run(1)
	signed := func(by string, change func(*lane.Sharing)) []byte {
		var m lane.Sharing
		require.NoError(t, rlp.DecodeBytes(s.lanes[1].Shares(), &m))
		change(&m)
		m.Signature = nil
		unsigned, _ := rlp.EncodeToBytes(&m)
		m.Signature, _ = crypto.Sign(crypto.Keccak256([]byte("op-shared-sequencer/shares/1"), unsigned), key(by, 1))
		data, _ := rlp.EncodeToBytes(&m)
		return data
	}
	l := s.lanes[0]
	require.ErrorIs(t, l.TakeShares(signed("stranger", func(*lane.Sharing) {})), lane.ErrStale)
	require.ErrorIs(t, l.TakeShares(signed("operator", func(m *lane.Sharing) { m.Set[0]++ })), lane.ErrStale)
	require.ErrorIs(t, l.TakeShares(signed("operator", func(m *lane.Sharing) { m.Height += 3 })), lane.ErrStale)
	require.ErrorIs(t, l.TakeShares(signed("operator", func(m *lane.Sharing) { m.Height -= 3 })), lane.ErrStale)
	require.ErrorContains(t, l.TakeShares([]byte{0xc0}), "shares of encrypted bundles")
	require.ErrorIs(t, l.TakeShares(l.Shares()), lane.ErrKnown)

	require.NoError(t, l.TakeShares(signed("operator", func(m *lane.Sharing) { m.Shares[0].Shares[0][1] ^= 1 })))
	require.ErrorIs(t, l.TakeShares(s.lanes[1].Shares()), lane.ErrKnown, "one for a height")
	require.NotNil(t, l.Awaited())
	require.NoError(t, l.TakeShares(s.lanes[2].Shares()))
	s.run(1)
	require.Equal(t, bundle, s.last.Steps[0].Bundle)
}

func FuzzSharing(f *testing.F) {
	s := holding(f, 4)
	s.add(s.sealed())
	s.run(1)
	f.Add(s.lanes[1].Shares())
	f.Fuzz(func(t *testing.T, data []byte) {
		s.t = t
		require.Error(t, s.lanes[0].TakeShares(data), "it has all that operators have signed")
		require.Len(t, s.propose(0).Steps, 1)
	})
}

// A leader that has read a bundle which failed would list it again, behind a transaction of its own.
func TestListedOnce(t *testing.T) {
	s := holding(t, 4)
	data := s.sealed()
	s.add(data)
	s.verdict = judging(sequence.Failed)
	s.run(2)
	s.restore(s.state())
	restarted := holding(t, 4)
	restarted.last = s.last
	restarted.restore(s.state())
	_, err := restarted.lanes[0].Add(data)
	require.ErrorIs(t, err, lane.ErrKnown)
	for len(s.state().Spent) > 0 {
		again := s.empty()
		again.Lane = &sequence.Lane{Listed: [][]byte{data}}
		s.refuses(again, "cannot be listed")
		s.run(1)
	}
	again := s.empty()
	again.Lane = &sequence.Lane{Listed: [][]byte{data}}
	s.refuses(again, "it expires")
}

func TestMemoryOfEnvelopesIsBounded(t *testing.T) {
	s := holding(t, 4)
	listing := func(life sequence.Slot) *sequence.Subblock {
		b, sub := s.bundle(), s.empty()
		b.Expiry = sub.Slot + life
		sub.Lane = &sequence.Lane{Listed: [][]byte{lanetest.Seal(s.state(), b, key("sender"))}}
		return sub
	}
	state := *s.state()
	for tag := range uint64(1023) {
		state.Spent = append(state.Spent, lane.Spent{Tag: tag, Expiry: state.Now + 100})
	}
	s.restore(&state)
	s.refuses(listing(601), "more than 600 s")
	s.commit(listing(600))
	s.run(1)
	s.refuses(listing(61), "1024 envelopes are remembered")
	s.accepts(listing(60))

	state.Spent[1].Tag = 0
	_, err := lane.DecodeState(state.Encode())
	require.ErrorContains(t, err, "out of order")
}

// All dishonest leaders in a row leave a bundle waiting, whose chains meet only every other slot.
func TestDishonestLeadersCannotLetItExpire(t *testing.T) {
	for _, n := range []int{4, 7} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			s := holding(t, n)
			bundle := s.add(s.sealedOn(901, 902))
			s.run(1)
			s.verdict = judging(sequence.NoBlocks)
			for turn := range 2*((n-1)/3) + 1 {
				sub := s.propose(0)
				if turn%2 == 0 {
					sub.Results = sub.Results[:1]
				}
				s.commit(sub)
			}
			s.verdict = nil
			s.run(1)
			require.Equal(t, bundle, s.last.Steps[0].Bundle)
		})
	}
}

// A sender always has an envelope ready that no leader can run, with good ones in between.
func TestSenderCannotStarveAChain(t *testing.T) {
	s := holding(t, 4)
	s.lanes = s.lanes[:2]
	good := map[common.Hash]bool{}
	s.verdict = func(d *lane.Decrypted) sequence.Verdict {
		if good[d.Hash] {
			return sequence.Verdict{Kind: sequence.Ran}
		}
		return sequence.Verdict{Kind: sequence.NoRoom}
	}
	var held, longest, hold int
	var slow common.Hash
	for range 3600 {
		if state := s.state(); len(state.Queue) == 0 && state.Resume <= state.Now+1 && state.Debt < 3 {
			good[s.add(s.sealed())] = true
			slow = s.add(s.sealed())
		}
		s.run(1)
		if _, err := s.lanes[1].Check(trading(s.propose(0), 901)); err != nil {
			held, hold = held+1, hold+1
		} else {
			hold = 0
		}
		longest = max(longest, hold)
	}
	t.Logf("held for %d s of an hour", held)
	require.Equal(t, 4, longest)
	require.Less(t, held, 100)
	require.Equal(t, bundlepool.Expired, s.status(slow).State)
	require.Contains(t, s.status(slow).Failure.Reason, "no leader could run it")

	for s.state().Resume < s.state().Now+250 { // to the next long pause
		if state := s.state(); len(state.Queue) == 0 && state.Resume <= state.Now+1 {
			s.add(s.sealed())
		}
		s.run(1)
	}
	_, err := s.lanes[0].Add(s.sealed())
	require.ErrorIs(t, err, lane.ErrOff)
	listing := s.empty()
	listing.Lane = &sequence.Lane{Listed: [][]byte{s.sealed()}}
	s.refuses(listing, "paused")

	later := s.empty()
	later.Slot += 2 * 3600
	s.commit(later)
	require.Zero(t, s.state().Pause+s.state().Resume)
}

// A sender's bundles cannot be run until the last slot of their holds. A dishonest leader lists the next one as early as it may.
func TestHoldsTakeAThirdAtMost(t *testing.T) {
	s := holding(t, 4)
	s.verdict = func(*lane.Decrypted) sequence.Verdict {
		if e := s.state().Queue[0]; e.Turns == 0 || e.Until > s.last.Slot+1 {
			return sequence.Verdict{Kind: sequence.NoRoom}
		}
		return sequence.Verdict{Kind: sequence.Ran}
	}
	held := 0
	for range 180 {
		sub := s.propose(0)
		if _, err := s.lanes[1].Check(trading(sub, 901)); err != nil {
			held++
		}
		listing := *sub
		listing.Lane = new(*cmp.Or(sub.Lane, &sequence.Lane{}))
		listing.Lane.Listed = [][]byte{s.sealed()}
		if _, err := s.lanes[1].Check(&listing); err == nil {
			sub = &listing
		}
		s.commit(sub)
	}
	require.Zero(t, s.state().Pause)
	require.InDelta(t, 60, held, 3)
}

// A dishonest leader leaves envelopes waiting in each of its turns, also its own that expire at once. The lane goes on.
func TestDishonestLeadersCannotPauseTheLane(t *testing.T) {
	s := holding(t, 10)
	for range 3 {
		b := s.bundle()
		b.Expiry = s.last.Slot + 3
		s.add(lanetest.Seal(s.state(), b, key("sender", s.sent)))
		s.verdict = judging(sequence.NoRoom)
		s.run(3)
		s.verdict = nil
		for range 6 {
			bundle := s.add(s.sealed())
			s.run(1)
			require.Equal(t, bundle, s.state().Queue[0].Envelope.Bundle)
		}
		s.run(1)
	}
}

// A state that was read from the ledger goes on as one that was not, also when all that holds have added to it is gone.
func TestHoldsOutliveRestarts(t *testing.T) {
	s := holding(t, 4)
	s.add(s.sealed())
	s.verdict = judging(sequence.NoRoom)
	for i := range 15 {
		read, err := lane.DecodeState(s.state().Encode())
		require.NoError(t, err)
		sub := s.propose(0)
		sub.Slot += sequence.Slot(i / 10 * 3000)
		step, err := read.Next(lane.NewReader(), read.Set, s.members, sub)
		require.NoError(t, err)
		s.commit(sub)
		require.Equal(t, s.state().Encode(), step.Encode())
	}
	require.Nil(t, s.state().Spent)
}

// While chains catch up the highest slot stands still.
func TestHoldEndsWhileChainsCatchUp(t *testing.T) {
	s := holding(t, 4)
	s.add(s.sealed())
	s.run(1)
	s.last.Slot -= 500
	s.restore(s.state())
	s.verdict = judging(sequence.NoRoom)
	s.run(100)
	require.True(t, s.lanes[0].Holds(901))
	s.run(1)
	require.False(t, s.lanes[0].Holds(901))
}

// A leader lists nothing on a chain that is held, nor after two lost rounds, when it also runs nothing.
func TestLeaderKeepsHoldsApart(t *testing.T) {
	s := holding(t, 4)
	s.add(s.sealed())
	s.run(1)
	s.add(s.sealed())
	free := s.sealedOn(902)
	s.add(free)
	require.Len(t, s.propose(0).Lane.Listed, 2)
	s.verdict = judging(sequence.NoRoom)
	require.Equal(t, [][]byte{free}, s.propose(1).Lane.Listed)

	s.lanes[2].Round(2, func(int) bool { return true })
	work, err := s.lanes[2].Plan(s.empty())
	require.NoError(t, err)
	require.True(t, work.Decline)
	require.Empty(t, s.propose(2).Lane.Listed)
}

// An envelope that version 2 has listed holds its chains from the activation on.
func TestHoldsBeginWithTheVersion(t *testing.T) {
	s := keyed(t, 4)
	s.agreeOn(true)
	bundle := s.add(s.sealed())
	s.run(1)
	require.Nil(t, s.lanes[0].Shares())
	s.accepts(trading(s.empty(), 901))
	s.agreeAt(protocol.V3, true)
	s.refuses(trading(s.empty(), 901), "holds its chains")
	s.run(2)
	require.Equal(t, bundle, s.last.Steps[0].Bundle)
}

func TestWhichEnvelopesAreTooSlow(t *testing.T) {
	s := holding(t, 2)
	s.add(s.sealed())
	s.add(s.declaring(7_000_000, key("stranger")))
	s.run(1)
	heavy, leader := s.state().Queue[1].ID, s.lanes[0]
	tooSlow := func(round int) []common.Hash {
		leader.Round(round, func(int) bool { return true })
		work, err := leader.Plan(s.empty())
		require.NoError(t, err)
		return work.TooSlow
	}
	require.Empty(t, tooSlow(1), "the lost round may be its leader's fault")
	leader.Wasted(700 * time.Millisecond)
	require.Empty(t, tooSlow(0))
	require.Equal(t, []common.Hash{heavy}, tooSlow(1))
}
