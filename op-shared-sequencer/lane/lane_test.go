package lane_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

func always(int) bool { return true }

var plain = sequence.Step{Chain: 901, Transactions: [][]byte{{1}}}

func TestStartsOnlyWhenAllWantIt(t *testing.T) {
	s := newSet(t, 4, func(i int, c *lane.Config) { c.Enabled = i != 3 })
	s.says = func(_ int, vote []byte) []byte { require.Empty(t, vote); return vote }
	s.run(10)
	require.Nil(t, s.state())
	_, _, err := s.lanes[0].Key()
	require.ErrorContains(t, err, s.members[3].Address.Hex())
	sub := s.empty()
	sub.Lane = &sequence.Lane{}
	s.refuses(sub, "have not asked")
}

// Operators below the threshold have their own parts, and all that anybody has said, also in rounds that failed. They can read
// an envelope only after a subblock that lists it is agreed on.
func TestNobodyReadsBeforeTheOrderIsAgreed(t *testing.T) {
	read := 0
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{4, 5, 7}).Draw(t, "operators")
		s := keyed(t, n)
		k := s.state().Newest()
		public, err := threshold.ParseKey(k.Commitments)
		require.NoError(t, err)
		coalition := rapid.SliceOfNDistinct(rapid.IntRange(0, n-1), int(k.Threshold)-1, int(k.Threshold)-1, rapid.ID).Draw(t, "coalition")
		ciphertexts, has, agreed := map[common.Hash]*threshold.Ciphertext{}, map[common.Hash]map[uint8]threshold.Share{}, map[common.Hash]bool{}
		overhear := func(said []sequence.Opened) {
			for _, of := range said {
				for _, share := range of.Shares {
					has[of.Envelope][share.Index()] = share
				}
				if shares := slices.Collect(maps.Values(has[of.Envelope])); len(shares) >= int(k.Threshold) {
					require.True(t, agreed[of.Envelope])
					_, err := ciphertexts[of.Envelope].Combine(shares[:k.Threshold])
					require.NoError(t, err)
					read++
				}
			}
		}
		for range 6 {
			if rapid.Bool().Draw(t, "send") {
				e, _ := envelope.Decode(s.sealed())
				s.add(e.Encode())
				c, err := public.Check(e.Label(), e.Ciphertext)
				require.NoError(t, err)
				ciphertexts[e.ID()], has[e.ID()] = c, map[uint8]threshold.Share{}
				for _, i := range coalition {
					has[e.ID()][uint8(i)] = c.Share(keygen.NewOperator(key("operator", i)).Parts(&k.Key)[0])
				}
			}
			sub := s.propose(rapid.IntRange(0, n-1).Draw(t, "leader"))
			section := cmp.Or(sub.Lane, &sequence.Lane{})
			overhear(section.Opened)
			for _, l := range s.lanes {
				_, err := l.Check(sub)
				require.NoError(t, err)
				var v lane.Vote
				if _, data := l.Vote(); data != nil {
					require.NoError(t, rlp.DecodeBytes(data, &v))
				}
				overhear(v.Shares)
			}
			switch rapid.SampledFrom([]string{"agreed", "failed", "censored"}).Draw(t, "round") {
			case "agreed":
				s.commit(sub)
				for _, data := range section.Listed {
					e, _ := envelope.Decode(data)
					agreed[e.ID()] = true
				}
			case "censored":
				section.Listed = nil
				s.commit(sub)
			}
		}
	})
	require.Positive(t, read)
}

func TestLeaderIsRefused(t *testing.T) {
	s := keyed(t, 4)
	first := s.sealed()
	s.add(first)
	s.add(s.sealed())
	s.run(2)
	for why, lie := range map[string]func(sub *sequence.Subblock, l *sequence.Lane){
		"something else is in the place": func(sub *sequence.Subblock, _ *sequence.Lane) { sub.Steps = slices.Insert(sub.Steps, 0, plain) },
		"at step 1":                      func(sub *sequence.Subblock, _ *sequence.Lane) { sub.Steps[1].Transactions = plain.Transactions },
		"at step 0":                      func(sub *sequence.Subblock, _ *sequence.Lane) { slices.Reverse(sub.Steps) },
		"is left out": func(sub *sequence.Subblock, l *sequence.Lane) {
			sub.Steps, l.Opened, l.Verdicts = sub.Steps[1:], l.Opened[1:], l.Verdicts[1:]
		},
		"out of its turn":     func(_ *sequence.Subblock, l *sequence.Lane) { slices.Reverse(l.Opened) },
		"decrypted wrongly":   func(_ *sequence.Subblock, l *sequence.Lane) { l.Opened[0].Shares = l.Opened[1].Shares },
		"0 verdicts for 2":    func(_ *sequence.Subblock, l *sequence.Lane) { l.Verdicts = nil },
		"unknown verdict":     func(_ *sequence.Subblock, l *sequence.Lane) { l.Verdicts[0].Kind = 9 },
		"waits for room":      func(_ *sequence.Subblock, l *sequence.Lane) { l.Verdicts[0].Kind = sequence.NoRoom },
		"has a place already": func(_ *sequence.Subblock, l *sequence.Lane) { l.Listed = [][]byte{first} },
		"about a key":         func(_ *sequence.Subblock, l *sequence.Lane) { l.Keygen = [][]byte{{1}} },
		"invalid ciphertext": func(_ *sequence.Subblock, l *sequence.Lane) { // another's, to have it read
			e, _ := envelope.Decode(s.sealed())
			e.Sender = crypto.PubkeyToAddress(key("thief").PublicKey)
			require.NoError(t, e.Sign(key("thief")))
			l.Listed = [][]byte{e.Encode()}
		},
		"expires before it can run": func(sub *sequence.Subblock, l *sequence.Lane) {
			b := s.bundle()
			b.Expiry = sub.Slot + 1
			l.Listed = [][]byte{lanetest.Seal(s.state(), b, key("one"))}
		},
		"envelope 1 cannot be listed: it is over": func(_ *sequence.Subblock, l *sequence.Lane) {
			h := lanetest.Header(s.state(), s.bundle())
			h.Gas = envelope.MaxGas
			l.Listed = [][]byte{lanetest.SealAs(s.state(), h, nil, key("one")), lanetest.Seal(s.state(), s.bundle(), key("one"))}
		},
		"limits of a slot": func(_ *sequence.Subblock, l *sequence.Lane) {
			for range lane.MaxSlotPerSender + 1 {
				l.Listed = append(l.Listed, lanetest.Seal(s.state(), s.bundle(), key("one")))
			}
		},
	} {
		sub := s.propose(0)
		s.accepts(sub)
		lie(sub, sub.Lane)
		s.refuses(sub, why)
	}
	s.lanes[1].Round(3, always)
	s.refuses(s.empty(), "is left out")
	s.lanes[1].Round(4, always)
	s.accepts(s.empty()) // all four may have signed one without it
}

// Votes of a round that failed have shares too. Who has read them gets nothing in before the bundle.
func TestLaterRound(t *testing.T) {
	s := keyed(t, 4)
	s.add(s.sealed())
	s.run(1)
	sub := s.propose(1)
	sub.Steps = []sequence.Step{plain}
	s.lanes[1].Round(1, always)
	s.accepts(sub)
	require.False(t, s.lanes[1].Outdated())

	s.lanes[1].Round(2, func(round int) bool { return round == 1 })
	s.refuses(sub, "may have opened")
	require.True(t, s.lanes[1].Outdated())
	work, err := s.lanes[1].Plan(s.empty())
	require.NoError(t, err)
	require.Equal(t, []sequence.ChainID{901}, work.Closed)
	sub.Steps[0].Chain = 902
	s.accepts(sub)
}

func TestMissingAndForgedShares(t *testing.T) {
	s := keyed(t, 4)
	s.says = func(i int, vote []byte) []byte { return [][]byte{vote, forged(vote), {0xff}, vote}[i] }
	hash := s.add(s.sealed())
	s.run(3)
	require.Equal(t, hash, s.last.Steps[0].Bundle, "two right ones are enough")
	require.False(t, s.status(hash).Encrypted.Overtaken)

	s.says = func(_ int, vote []byte) []byte { return forged(vote) }
	hash = s.add(s.sealed())
	s.run(4)
	sub := s.propose(0)
	sub.Steps = append(sub.Steps, plain)
	s.accepts(sub)
	s.says = nil
	s.commit(sub)
	s.run(1)
	require.Equal(t, hash, s.last.Steps[0].Bundle)
	require.True(t, s.status(hash).Encrypted.Overtaken)

	s.says = func(int, []byte) []byte { return nil }
	hash = s.add(s.sealed())
	s.run(lane.MaxWait + 2)
	require.Equal(t, bundlepool.Expired, s.status(hash).State)
	require.Empty(t, s.state().Queue)
}

func TestKeepsItsPlaceWhenASlotIsGivenUp(t *testing.T) {
	s := keyed(t, 4)
	first := s.add(s.sealed())
	s.run(1)
	second := s.add(s.sealed())
	s.run(1)
	sub := s.propose(0)
	require.Len(t, sub.Steps, 1)
	sub.Seals = nil
	s.commit(sub)
	s.run(1)
	require.Equal(t, []common.Hash{first, second}, []common.Hash{s.last.Steps[0].Bundle, s.last.Steps[1].Bundle})
}

func TestRubbishWaitsLongerEachTime(t *testing.T) {
	s, pause := keyed(t, 1), 1
	for why, spoil := range map[string]func(b *sequence.Bundle, h *envelope.Header) []byte{
		"expected a bundle in RLP": func(*sequence.Bundle, *envelope.Header) []byte { return []byte("hello") },
		"not those of its envelope": func(b *sequence.Bundle, h *envelope.Header) []byte {
			h.Chains = []uint64{902}
			return b.Encode()
		},
		"transaction type": func(b *sequence.Bundle, h *envelope.Header) []byte {
			b.Items[0].Transaction, _ = types.NewTx(&types.DepositTx{Mint: common.Big1}).MarshalBinary()
			h.Bundle = b.Hash()
			return b.Encode()
		},
		"no first slot": func(b *sequence.Bundle, h *envelope.Header) []byte {
			b.Terms = &sequence.Terms{First: 1}
			h.Bundle = b.Hash()
			return b.Encode()
		},
		"need protocol version 2": func(b *sequence.Bundle, h *envelope.Header) []byte {
			b.Terms = &sequence.Terms{Logs: make([]sequence.RequiredLog, 1)}
			h.Bundle = b.Hash()
			return b.Encode()
		},
		"above the 100000": func(b *sequence.Bundle, h *envelope.Header) []byte {
			for range 4 {
				b.Items = append(b.Items, s.bundle().Items...)
			}
			h.Bundle = b.Hash()
			return b.Encode()
		},
	} {
		b := s.bundle()
		h := lanetest.Header(s.state(), b)
		content := spoil(b, &h)
		hash := s.add(lanetest.SealAs(s.state(), h, content, key("one")))
		s.run(3)
		require.Empty(t, s.last.Steps)
		require.Equal(t, bundlepool.Failed, s.status(hash).State)
		require.Contains(t, s.status(hash).Failure.Reason, why)
		pause *= 2
		_, err := s.lanes[0].Add(lanetest.Seal(s.state(), s.bundle(), key("one")))
		require.ErrorContains(t, err, fmt.Sprintf("wait for %d s", pause))
		s.run(pause)
	}
}

func TestAdmission(t *testing.T) {
	balance := big.NewInt(lane.MinBalance)
	s := keyed(t, 1, func(_ int, c *lane.Config) {
		c.Known = func([]bundlepool.Sent) []bundlepool.Known { return []bundlepool.Known{{Balance: balance}} }
	})
	refused := func(want error, data []byte) {
		_, err := s.lanes[0].Add(data)
		require.ErrorIs(t, err, want)
	}
	for want, change := range map[error]func(h *envelope.Header){
		bundlepool.ErrEpoch:        func(h *envelope.Header) { h.Epoch++ },
		bundlepool.ErrExpired:      func(h *envelope.Header) { h.Expiry = uint64(s.last.Slot) },
		bundlepool.ErrTooFarAhead:  func(h *envelope.Header) { h.Expiry += lane.MaxAhead },
		bundlepool.ErrUnknownChain: func(h *envelope.Header) { h.Chains = []uint64{1} },
	} {
		h := lanetest.Header(s.state(), s.bundle())
		change(&h)
		refused(want, lanetest.SealAs(s.state(), h, nil, key("one")))
	}
	data := s.sealed()
	data[len(data)-2]++
	refused(bundlepool.ErrEnvelope, data)
	for range lane.MaxWaitingPerSender {
		data = lanetest.Seal(s.state(), s.bundle(), key("one"))
		s.add(data)
	}
	refused(bundlepool.ErrSenderLimit, lanetest.Seal(s.state(), s.bundle(), key("one")))
	for range lane.MaxSlotEnvelopes {
		s.add(s.sealed())
	}
	for _, want := range []int{lane.MaxSlotEnvelopes, lane.MaxWaitingPerSender, 0, 0} {
		s.run(1)
		require.Len(t, s.last.Lane.Listed, want)
		refused(lane.ErrKnown, data)
	}
	balance.Sub(balance, common.Big1)
	refused(bundlepool.ErrUnfunded, s.sealed())
}

func TestKeyFollowsTheSet(t *testing.T) {
	s := keyed(t, 5)
	old := s.state()
	s.setOperators(s.members[:4])
	s.says = func(i int, vote []byte) []byte { return map[bool][]byte{true: vote}[i != 3] }
	for s.state().Newest().Epoch == 1 {
		s.run(1)
		s.restore(s.state())
	}
	made := s.state().Newest()
	require.NotEqual(t, old.Newest().Public(), made.Public(), "who has left knows nothing of it")
	require.Len(t, made.Holders, 3)

	s.says = nil
	s.run(lane.Grace - 1)
	again := s.state().Newest()
	require.Len(t, again.Holders, 4, "who was away has got its part")
	require.Equal(t, []any{made.Epoch, made.Public()}, []any{again.Epoch, again.Public()})

	hash := s.add(lanetest.Seal(old, s.bundle(), key("one")))
	s.run(3)
	require.Equal(t, hash, s.last.Steps[0].Bundle, "listed at the end of the grace")
	_, err := s.lanes[0].Add(lanetest.Seal(old, s.bundle(), key("one")))
	require.ErrorIs(t, err, bundlepool.ErrEpoch)
	require.Len(t, s.state().Keys, 1)
}

func TestOperatorThatChangesItsMindCostsFewTurns(t *testing.T) {
	s, starts := newSet(t, 4), 0
	for range 20 {
		s.commit(s.empty())
		s.lanes[1].Heard(s.members[3].Address, false, nil)
		require.Nil(t, s.propose(1).Lane)
		s.lanes[1].Heard(s.members[3].Address, true, nil)
		if s.propose(0).Lane != nil {
			starts++
		}
	}
	require.Equal(t, 1, starts)
}

func TestOperatorThatOnlyAsksWaitsLonger(t *testing.T) {
	s, keys := newSet(t, 4), map[common.Hash]bool{}
	s.says = func(i int, vote []byte) []byte {
		return map[bool][]byte{true: vote}[i != 3 || s.state() == nil || s.state().Run == nil]
	}
	for range 250 {
		if s.run(1); s.state().Newest() != nil {
			keys[s.state().Newest().ID] = true
		}
	}
	require.Len(t, keys, 5, "the first, and after 10, 20, 40 and 80 heights")
}

// No stored state, vote or subblock makes an operator panic.
func FuzzDecoders(f *testing.F) {
	s := keyed(f, 4)
	s.add(s.sealed())
	s.setOperators(s.members[:3])
	s.run(2)
	s.add(s.sealed())
	_, vote := s.lanes[0].Vote()
	sub := s.propose(0)
	section, _ := rlp.EncodeToBytes(sub.Lane)
	f.Add(s.state().Encode(), vote, section)
	f.Fuzz(func(t *testing.T, stored, vote, section []byte) {
		next := *sub
		next.Lane = new(sequence.Lane)
		_ = rlp.DecodeBytes(section, next.Lane)
		s.lanes[1].Heard(s.members[0].Address, false, vote)
		if _, err := s.lanes[1].Check(&next); err != nil {
			require.ErrorIs(t, err, lane.ErrRefused)
		}
		s.t = t
		require.Len(t, s.propose(1).Steps, 1)
		if state, err := lane.DecodeState(stored); err == nil {
			require.Equal(t, string(stored), string(state.Encode()))
			_, _ = state.Next(lane.NewReader(), common.Hash{}, nil, &next)
		}
	})
}

func TestEnvelopeOverChainsThatNeverMeet(t *testing.T) {
	var chains []uint64
	s := keyed(t, 1, func(_ int, c *lane.Config) {
		chains = []uint64{uint64(c.Chains[0]), uint64(c.Chains[1])}
		c.Cadences = cadence.Chains{c.Chains[0]: {Genesis: 0, BlockTime: 2}, c.Chains[1]: {Genesis: 1, BlockTime: 2}}
	})
	h := lanetest.Header(s.state(), s.bundle())
	h.Chains = chains
	_, err := s.lanes[0].Add(lanetest.SealAs(s.state(), h, nil, key("one")))
	require.ErrorContains(t, err, "never have a block in the same slot")
}
