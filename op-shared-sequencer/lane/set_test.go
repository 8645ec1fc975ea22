package lane_test

import (
	"crypto/ecdsa"
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func key(name ...any) *ecdsa.PrivateKey {
	return crypto.ToECDSAUnsafe(crypto.Keccak256(fmt.Append(nil, name...)))
}

// set is operators' lanes without chains: each subblock is a slot, and every decrypted bundle runs.
type set struct {
	t       require.TestingT
	lanes   []*lane.Lane
	members []keygen.Member
	last    *sequence.Subblock
	says    func(operator int, vote []byte) []byte // nil: the truth
	verdict func(*lane.Decrypted) sequence.Verdict // nil: it runs
	sent    int
	leader  int
	version uint64
	mute    bool // no shares are gossiped
}

func newSet(t require.TestingT, n int, change ...func(i int, c *lane.Config)) *set {
	s := &set{t: t, last: &sequence.Subblock{Slot: 1000}}
	for i := range n {
		quiet := log.NewLogger(log.DiscardHandler())
		cfg := lane.Config{Key: key("operator", i), Enabled: true, Chains: []sequence.ChainID{901, 902}, Bundles: bundlepool.New(bundlepool.Config{}, quiet), Log: quiet}
		for _, f := range change {
			f(i, &cfg)
		}
		s.lanes, s.members = append(s.lanes, lane.New(cfg)), append(s.members, keygen.Member{Address: crypto.PubkeyToAddress(cfg.Key.PublicKey), Power: 1})
	}
	s.setOperators(s.members)
	s.restore(nil)
	return s
}

var keyedSets = map[int]*set{}

// keyed is a set with a key, just after all have restarted.
func keyed(t require.TestingT, n int, change ...func(i int, c *lane.Config)) *set {
	if keyedSets[n] == nil {
		keyedSets[n] = newSet(t, n)
		keyedSets[n].run(12)
	}
	s := newSet(t, n, change...)
	s.last = keyedSets[n].last
	s.restore(keyedSets[n].state())
	require.Len(t, s.state().Newest().Holders, n)
	return s
}

func (s *set) restore(state *lane.State) {
	for _, l := range s.lanes {
		require.NoError(s.t, l.Restore(state.Encode(), s.last.Hash()))
	}
}

func (s *set) setOperators(members []keygen.Member) {
	for _, l := range s.lanes {
		l.SetOperators(members)
	}
}

func (s *set) state() *lane.State { return s.lanes[0].State() }

// empty is the next subblock, with nothing in it.
func (s *set) empty() *sequence.Subblock {
	return &sequence.Subblock{Slot: s.last.Slot + 1, Parent: s.last.Hash(), Results: []sequence.Result{{Chain: 901}, {Chain: 902}}, Seals: make([]sequence.Seal, 2), Version: s.version}
}

func (s *set) propose(leader int) *sequence.Subblock {
	sub := s.empty()
	work, err := s.lanes[leader].Plan(sub)
	require.NoError(s.t, err)
	for _, d := range work.Due {
		v := sequence.Verdict{Kind: sequence.Ran}
		if s.verdict != nil {
			v = s.verdict(d)
		}
		sub.Lane.Verdicts = append(sub.Lane.Verdicts, v)
		if v.Kind != sequence.Ran {
			continue
		}
		for _, it := range d.Bundle.Items {
			sub.Steps = append(sub.Steps, sequence.Step{Chain: it.Chain, Bundle: d.Hash, Expiry: d.Bundle.Expiry, Transactions: [][]byte{it.Transaction}})
		}
	}
	s.lanes[leader].Complete(sub)
	return sub
}

// commit has all vote for a subblock, commit it and hear the votes.
func (s *set) commit(sub *sequence.Subblock) {
	hash := sub.Hash()
	for i, l := range s.lanes {
		wanted, data := l.Vote()
		require.LessOrEqual(s.t, len(data), l.VoteBytes())
		if s.says != nil {
			data = s.says(i, data)
		}
		require.NoError(s.t, l.Commit(sub, hash, nil))
		for _, other := range s.lanes {
			other.Heard(s.members[i].Address, wanted, data)
		}
	}
	for _, l := range s.lanes {
		if shares := l.Shares(); shares != nil && !s.mute {
			for _, other := range s.lanes {
				_ = other.TakeShares(shares) // its own are known
			}
		}
	}
	s.last = sub
}

// run has the leader lead some heights.
func (s *set) run(heights int) {
	for range heights {
		sub := s.propose(s.leader)
		for _, l := range slices.Concat(s.lanes[:s.leader], s.lanes[s.leader+1:]) {
			_, err := l.Check(sub)
			require.NoError(s.t, err)
		}
		s.commit(sub)
	}
}

// bundle is a new one with a transfer on chain 901.
func (s *set) bundle() *sequence.Bundle {
	s.sent++
	tx := types.MustSignNewTx(key("user"), types.LatestSignerForChainID(big.NewInt(901)), &types.DynamicFeeTx{Nonce: uint64(s.sent), Gas: 21000, To: &common.Address{}})
	raw, _ := tx.MarshalBinary()
	return &sequence.Bundle{Items: []sequence.BundleItem{{Chain: 901, Transaction: raw}}, Expiry: s.last.Slot + 200}
}

func (s *set) add(data []byte) (bundle common.Hash) {
	for _, l := range s.lanes {
		h, err := l.Add(data)
		require.NoError(s.t, err)
		bundle = h.Bundle
	}
	return bundle
}

// sealed is a new envelope of a new sender.
func (s *set) sealed() []byte {
	b := s.bundle()
	return lanetest.Seal(s.state(), b, key("sender", s.sent))
}

func (s *set) status(bundle common.Hash) bundlepool.Status {
	st, err := s.lanes[0].Status(bundle)
	require.NoError(s.t, err)
	return st
}

// refuses checks that the second operator does not vote for a subblock.
func (s *set) refuses(sub *sequence.Subblock, why string) {
	_, err := s.lanes[1].Check(sub)
	require.ErrorIs(s.t, err, lane.ErrRefused, why)
	require.ErrorContains(s.t, err, why)
}

func (s *set) accepts(sub *sequence.Subblock) {
	_, err := s.lanes[1].Check(sub)
	require.NoError(s.t, err)
}

func forged(vote []byte) []byte {
	var v lane.Vote
	_ = rlp.DecodeBytes(vote, &v)
	for _, of := range v.Shares {
		of.Shares[0][1] ^= 1
	}
	vote, _ = rlp.EncodeToBytes(&v)
	return vote
}

// BenchmarkSlot prints what 100 encrypted bundles cost one operator, from their arrival until they can run, and the ratio to
// checking the same bundles when they come in clear.
func BenchmarkSlot(b *testing.B) {
	for _, n := range []int{4, 7, 10} {
		b.Run(fmt.Sprintf("%d operators", n), func(b *testing.B) {
			s := keyed(b, n)
			var plain time.Duration
			for b.Loop() {
				b.StopTimer()
				var all [][]byte
				for range 100 {
					all = append(all, s.sealed())
					bundle, start := s.bundle(), time.Now()
					_, err := bundlepool.Valid(bundle)
					plain += time.Since(start)
					require.NoError(b, err)
				}
				b.StartTimer()
				for _, data := range all {
					s.add(data)
				}
				s.run(3)
				s.leader = (s.leader + 1) % n // which shares are combined makes a difference
				require.Len(b, s.last.Steps, 100)
			}
			own := b.Elapsed().Seconds() / float64(n)
			b.ReportMetric(own*1000/float64(b.N), "ms/operator")
			b.ReportMetric(own/plain.Seconds(), "x-plain")
		})
	}
}
