package vectors

import (
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

func TestSpecCommittees(t *testing.T) {
	var made []Vector
	for _, powers := range [][]uint64{{1}, {1, 1, 1}, {10, 10, 10, 10}, {1, 1, 1, 1, 1, 1}, {1, 2, 3, 4}, {1000, 999, 998, 1}, {34, 33, 33}} {
		var members []keygen.Member
		for i, power := range powers {
			members = append(members, keygen.Member{Address: common.Address{byte(i + 1)}, Power: power})
		}
		c := must(keygen.Apportion(members))
		made = append(made, Vector{
			Type: "Committee", Name: fmt.Sprint("powers ", powers), Encoding: must(rlp.EncodeToBytes(c)),
			Derived: Values{"owners": c.Owners, "threshold": {byte(c.Threshold)}},
		})
	}
	Require(t, "committees.json", made)
}

// Four operators generate a key, list an envelope and open it.
func TestSpecLane(t *testing.T) {
	var (
		made    []Vector
		members []keygen.Member
		state   *lane.State
	)
	for _, o := range operators.NewSet(genesis()).Operators() {
		members = append(members, keygen.Member{Address: o.Address, Power: o.Power})
	}
	commit := func(section *sequence.Lane) {
		sub := sealing()
		sub.Lane = section
		state = must(state.Next(lane.NewReader(), genesis().ID(), members, sub)).State
	}
	stored := func(name string, given, derived Values) {
		read := must(lane.DecodeState(state.Encode()))
		made = append(made, Vector{Type: "LaneState", Name: name, Encoding: state.Encode()[1:], Value: Fields(read), Given: given, Derived: derived})
	}
	vote := func(name string) (v lane.Vote, data []byte) {
		l := lane.New(lane.Config{Set: state.Set, Key: keyOf(name), Enabled: true, Log: log.Root()})
		require.NoError(t, l.Restore(state.Encode(), common.Hash{}))
		_, data = l.Vote()
		require.NoError(t, rlp.DecodeBytes(data, &v))
		return v, data
	}

	commit(new(sequence.Lane))
	stored("activated", Values{"parent": sealing().Parent.Bytes()}, Values{"run": state.Run.ID[:]})
	for range 4 { // nobody complains
		section := new(sequence.Lane)
		for _, name := range founders {
			v, _ := vote(name)
			section.Keygen = append(section.Keygen, v.Keygen)
		}
		m := must(state.Run.Read(state.Run.ID, state.Run.Expects, section.Keygen[0]))
		made = append(made, Vector{
			Type: "KeygenMessage", Name: m.Phase.String(), Encoding: section.Keygen[0], Value: Fields(m), Derived: Values{"signer": members[m.From].Address[:]},
		})
		commit(section)
	}

	sealed := lanetest.Seal(state, bundleWith(nil), keyOf("sender"))
	e := must(envelope.Decode(sealed))
	made = append(made, Vector{Type: "Envelope", Name: "sealed", Encoding: sealed, Value: Fields(e), Derived: Values{"id": e.ID().Bytes()}})
	made = append(made, malformedEnvelopes(t, e)...)
	commit(&sequence.Lane{Listed: [][]byte{sealed}})

	var shares []threshold.Share
	for _, name := range founders[:state.Newest().Threshold] {
		v, data := vote(name)
		shares = append(shares, v.Shares[0].Shares...)
		made = append(made, Vector{Type: "LaneVote", Name: name, Encoding: data, Value: Fields(v)})
	}
	commit(nil)
	section := &sequence.Lane{Opened: []sequence.Opened{{Envelope: e.ID(), Shares: shares}}, Verdicts: []sequence.Verdict{{Kind: sequence.NoBlocks}}}
	commit(section)
	made = append(made, Vector{
		Type: "Lane", Name: "opens the envelope", Encoding: must(rlp.EncodeToBytes(section)), Value: Fields(section),
		Given: Values{"envelope": sealed, "commitments": state.Newest().Commitments}, Derived: Values{"plaintext": state.Queue[0].Message},
	})
	stored("with an opened envelope", nil, nil)
	Require(t, "lane.json", made)
}

func malformedEnvelopes(t *testing.T, valid *envelope.Envelope) (made []Vector) {
	add := func(name string, change func(*envelope.Envelope)) {
		e := *valid
		change(&e)
		require.NoError(t, e.Sign(keyOf("sender")))
		read, err := envelope.Decode(e.Encode())
		if err == nil {
			err = read.CheckSignature()
		}
		require.ErrorIs(t, err, envelope.ErrMalformed, name)
		made = append(made, Vector{Type: "Envelope", Name: name, Encoding: e.Encode(), Breaks: "L"})
	}
	add("short plaintext", func(e *envelope.Envelope) { e.Ciphertext = e.Ciphertext[:threshold.Overhead+256] })
	add("chain twice", func(e *envelope.Envelope) { e.Chains = []uint64{901, 901} })
	add("uneven gas", func(e *envelope.Envelope) { e.Gas++ })
	add("too much gas", func(e *envelope.Envelope) { e.Gas = 8_100_000 })
	add("another sender", func(e *envelope.Envelope) { e.Sender = addressOf("alice") })
	return made
}
