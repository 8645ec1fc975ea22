package lane_test

import (
	"crypto/ecdsa"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var payer = key("payer")

func address(k *ecdsa.PrivateKey) common.Address { return crypto.PubkeyToAddress(k.PublicKey) }

// credited is a set at protocol version 2, in which some senders have a credit.
func credited(t *testing.T, operators int, credit uint64, senders ...*ecdsa.PrivateKey) *set {
	s := keyed(t, operators)
	s.agreeOn(true)
	state := *s.state()
	for _, k := range senders {
		state.Accounts = append(state.Accounts, lane.Account{Address: address(k), Credit: credit})
	}
	slices.SortFunc(state.Accounts, func(a, b lane.Account) int { return a.Address.Cmp(b.Address) })
	s.restore(&state)
	return s
}

func keysOf(name string, n int) (all []*ecdsa.PrivateKey) {
	for i := range n {
		all = append(all, key(name, i))
	}
	return all
}

// declaring is a new envelope with so much gas.
func (s *set) declaring(gas uint64, sender *ecdsa.PrivateKey) []byte {
	b := s.bundle()
	h := lanetest.Header(s.state(), b)
	h.Gas = gas
	return lanetest.SealAs(s.state(), h, b.Encode(), sender)
}

func (s *set) always(v sequence.Verdict) {
	s.verdict = func(*lane.Decrypted) sequence.Verdict { return v }
}

func (s *set) listed(data []byte) bool {
	return s.last.Lane != nil && slices.ContainsFunc(s.last.Lane.Listed, func(e []byte) bool { return slices.Equal(e, data) })
}

func TestCreditIsEarnedAndUsedUp(t *testing.T) {
	s := credited(t, 4, 0)
	send := func(gas uint64, v sequence.Verdict) []uint64 {
		s.always(v)
		s.add(s.declaring(gas, payer))
		s.run(3)
		s.restore(s.state())
		got := []uint64{s.state().Credit(address(payer)), s.state().CoveredGas, s.state().WastedGas}
		s.run(8) // the sender's back-off
		return got
	}
	require.Equal(t, []uint64{500_000, 0, 0}, send(1_000_000, sequence.Verdict{Kind: sequence.Ran, Paid: 250_000}))
	require.Equal(t, []uint64{300_000, 200_000, 0}, send(200_000, sequence.Verdict{Kind: sequence.Failed}))
	require.Equal(t, []uint64{0, 300_000, 700_000}, send(1_000_000, sequence.Verdict{Kind: sequence.Declined}))
	require.Equal(t, keyed(t, 4).state().Accounts, s.state().Accounts)
	for range 3 {
		send(envelope.MaxGas, sequence.Verdict{Kind: sequence.Ran, Paid: envelope.MaxGas})
	}
	require.EqualValues(t, lane.MaxCredit, s.state().Credit(address(payer)))

	later := s.empty()
	later.Slot += 2 * 24 * 60 * 60
	s.commit(later)
	require.EqualValues(t, lane.MaxCredit/4, s.state().Credit(address(payer)))
}

func TestSlotThatIsGivenUpEarnsNothing(t *testing.T) {
	s := credited(t, 4, 0)
	s.always(sequence.Verdict{Kind: sequence.Ran, Paid: 21_000})
	s.add(s.declaring(100_000, payer))
	s.run(2)
	sub := s.propose(0)
	sub.Seals = nil
	s.commit(sub)
	s.run(1)
	require.EqualValues(t, 42_000, s.state().Credit(address(payer)))
}

func TestImpossiblePaymentIsRefused(t *testing.T) {
	s := credited(t, 4, 0)
	s.add(s.declaring(100_000, payer))
	s.run(2)
	for _, v := range []sequence.Verdict{{Kind: sequence.Ran, Paid: 100_001}, {Kind: sequence.Failed, Paid: 1}} {
		s.always(v)
		s.refuses(s.propose(0), "cannot have paid")
	}
	s.always(sequence.Verdict{Kind: sequence.Ran, Paid: 1})
	s.accepts(s.propose(0))
	s.version = 0
	s.refuses(s.propose(0), "cannot have paid")
}

func TestPoorestAccountMakesWay(t *testing.T) {
	s := credited(t, 1, 1_000_000, keysOf("rich", lane.MaxAccounts-1)...)
	s.always(sequence.Verdict{Kind: sequence.Ran, Paid: 21_000})
	s.add(s.declaring(100_000, key("poor")))
	s.add(s.declaring(100_000, payer))
	s.run(3)
	require.Len(t, s.state().Accounts, lane.MaxAccounts)
	require.Zero(t, s.state().Credit(address(key("poor"))))
	require.EqualValues(t, 42_000, s.state().Credit(address(payer)))
	s.restore(s.state())
}

// While 200 fresh accounts send envelopes that fail slowly, a payer's are listed at once, and so are a newcomer's small ones.
func TestFloodOfFailingEnvelopes(t *testing.T) {
	for name, gas := range map[string]uint64{"heavy": 7_500_000, "medium": 1_000_000, "smallest": envelope.GasStep} {
		t.Run(name, func(t *testing.T) {
			s := credited(t, 1, lane.MaxCredit, payer)
			flood := map[common.Address]bool{}
			for _, k := range keysOf("flood", 200) {
				flood[address(k)] = true
				s.add(s.declaring(gas, k))
				s.add(s.declaring(gas, k))
			}
			var wasted uint64
			s.verdict = func(d *lane.Decrypted) sequence.Verdict {
				if !flood[d.Sender] {
					return sequence.Verdict{Kind: sequence.Ran}
				}
				wasted += gas
				return sequence.Verdict{Kind: sequence.Failed}
			}
			const seconds = 12
			for i := range seconds {
				paid, fresh := s.declaring(envelope.MaxGas, payer), s.declaring(envelope.GasStep, key("newcomer", i))
				s.add(paid)
				s.add(fresh)
				before := wasted
				s.run(1)
				s.lanes[0].Wasted(time.Duration(wasted-before) * 40) // ns a gas
				require.True(t, s.listed(paid), "second %d", i)
				require.True(t, s.listed(fresh) || gas == envelope.GasStep && i < 7, "second %d: only equals that came earlier go first", i)
			}
			require.Positive(t, wasted)
			require.LessOrEqual(t, wasted, uint64(lane.Allowance+seconds*lane.ForgivenGas))
		})
	}
}

func TestLostTimeStopsOnlyWhatHasNoCredit(t *testing.T) {
	s := credited(t, 4, 100_000, payer)
	s.lanes[0].Wasted(time.Hour)
	paid, beyond, fresh := s.declaring(100_000, payer), s.declaring(100_000, payer), s.sealed()
	for _, data := range [][]byte{fresh, paid, beyond} {
		s.add(data)
	}
	require.Equal(t, [][]byte{paid}, s.propose(0).Lane.Listed)
	sub := s.propose(1)
	require.Equal(t, [][]byte{paid, fresh, beyond}, sub.Lane.Listed)
	_, err := s.lanes[0].Check(sub)
	require.NoError(t, err, "no vote depends on a stopwatch")
}

func TestSendersEnvelopesKeepTheirOrder(t *testing.T) {
	s := credited(t, 1, 0)
	s.lanes[0].Wasted(time.Second)
	s.add(s.declaring(envelope.MaxGas, payer))
	s.add(s.declaring(envelope.GasStep, payer))
	require.Nil(t, s.propose(0).Lane)
}

func TestLeaderIsBoundByTheAllowance(t *testing.T) {
	rich := keysOf("rich", 3)
	s := credited(t, 4, lane.MaxCredit, rich...)
	listing := func(envelopes ...[]byte) *sequence.Subblock {
		sub := s.propose(0)
		if sub.Lane == nil {
			sub.Lane = new(sequence.Lane)
		}
		sub.Lane.Listed = envelopes
		return sub
	}
	large := func(sender *ecdsa.PrivateKey) []byte {
		h := lanetest.Header(s.state(), s.bundle())
		h.Gas = envelope.MaxGas
		return lanetest.SealAs(s.state(), h, []byte("rubbish"), sender)
	}
	s.refuses(listing(large(rich[0]), large(rich[1]), large(rich[2])), "a third is kept")
	s.commit(listing(large(key(1)), large(key(2))))
	for range 2 { // while they have a place, and when they turn out to be rubbish
		s.refuses(listing(large(key(3))), "the allowance has room for 4000000")
		s.accepts(listing(large(rich[0]), s.declaring(4_000_000, key(3))))
		s.commit(listing())
	}
	require.EqualValues(t, 2*envelope.MaxGas, s.state().WastedGas)
	s.run(1)
	s.accepts(listing(large(key(3))))
}

// However much credit was saved up, it buys waste at little more than the rate at which that is forgiven.
func TestPriceOfCreditRises(t *testing.T) {
	rich := keysOf("rich", 60)
	s := credited(t, 1, lane.MaxCredit, rich...)
	for _, k := range rich {
		s.add(s.declaring(envelope.MaxGas, k))
	}
	var wasted uint64
	s.verdict = func(*lane.Decrypted) sequence.Verdict {
		wasted += envelope.MaxGas
		return sequence.Verdict{Kind: sequence.Failed}
	}
	const seconds = 30
	s.run(seconds)
	require.Less(t, wasted, uint64(100_000_000+2*seconds*lane.ForgivenGas))
	var left uint64
	for _, a := range s.state().Accounts {
		left += a.Credit
	}
	require.Greater(t, 60*lane.MaxCredit-left, 2*wasted)
}

func TestWaitingPlacesGoByRank(t *testing.T) {
	s := credited(t, 1, lane.MaxCredit, payer)
	var last common.Hash
	for _, k := range keysOf("flood", 1024/lane.MaxWaitingPerSender) {
		for range lane.MaxWaitingPerSender {
			last = s.add(s.declaring(500_000, k))
		}
	}
	_, err := s.lanes[0].Add(s.declaring(envelope.MaxGas, key("large")))
	require.ErrorIs(t, err, bundlepool.ErrPoolFull)
	paid, fresh := s.declaring(envelope.MaxGas, payer), s.sealed()
	s.add(fresh)
	s.add(paid)
	require.Equal(t, [][]byte{paid, fresh}, s.lanes[0].Waiting()[:2])
	require.Equal(t, bundlepool.Pending, s.status(last).State, "another leader may still list it")

	later := s.empty()
	later.Slot += lane.MaxAhead
	s.commit(later)
	require.Equal(t, bundlepool.Expired, s.status(last).State)
	require.Contains(t, s.status(last).Failure.Reason, "too many envelopes waited")
}
