package vectors

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Subblocks of protocol version 3 list the envelope of a state that the release has stored, leave it waiting, and drop it.
func TestSpecHolds(t *testing.T) {
	released := Load(t, "lane.json")
	stored := released[slices.IndexFunc(released, func(v Vector) bool { return v.Name == "with an opened envelope" })].Encoding
	var made []Vector
	version := protocol.V3
	add := func(name string, change func(*lane.State, *sequence.Subblock)) {
		before, sub := must(lane.DecodeState(append([]byte{1}, stored...))), sealing()
		sub.Version, sub.Lane = version, &sequence.Lane{}
		before.Now--
		change(before, sub)
		after := must(before.Next(lane.NewReader(), before.Set, nil, sub)).Encode()
		made = append(made, Vector{
			Type: "LaneState", Name: name, Encoding: after[1:], Value: Fields(must(lane.DecodeState(after))),
			Given: Values{"before": before.Encode()[1:], "subblock": sub.Encode()},
		})
	}
	add("begins a hold", func(s *lane.State, sub *sequence.Subblock) {
		sub.Lane.Listed, s.Queue = [][]byte{s.Queue[0].Envelope.Encode()}, nil
		s.Spent = []lane.Spent{{Tag: 1, Expiry: sub.Slot - 1}, {Tag: 2, Expiry: sub.Slot}, {Tag: 1<<64 - 1, Expiry: sub.Slot + 600}}
	})
	add("has a turn", func(s *lane.State, sub *sequence.Subblock) {
		sub.Lane.Verdicts, s.Queue[0].Until = []sequence.Verdict{{Kind: sequence.NoRoom}}, sub.Slot
	})
	add("drops an entry, and pauses", func(s *lane.State, sub *sequence.Subblock) {
		s.Queue[0].Until, s.Pause, s.Resume = sub.Slot-1, 64, sub.Slot
		s.Now, s.Debt, s.Queue[0].Turns = s.Now-600, 6, 3
	})

	closed := must(lane.DecodeState(append([]byte{1}, stored...)))
	sharer := lane.New(lane.Config{Set: closed.Set, Key: keyOf("alice"), Log: log.Root()})
	closed.Queue[0].Message = nil
	must(0, sharer.Restore(closed.Encode(), sealing().Parent))
	sharer.SetParams(protocol.Params{Version: protocol.V3})
	var m lane.Sharing
	must(0, rlp.DecodeBytes(sharer.Shares(), &m))
	made = append(made, Vector{
		Type: "Sharing", Name: "of one envelope", Encoding: sharer.Shares(), Value: Fields(&m),
		Derived: Values{"signer": crypto.PubkeyToAddress(keyOf("alice").PublicKey).Bytes()},
	})
	Require(t, "lane3.json", made)

	made, version = nil, protocol.V4
	debts := []lane.Debt{{Chain: 901, Subblocks: 5, Held: 2}, {Chain: 903, Subblocks: 7, Held: 1}}
	add("owes each open chain", func(s *lane.State, sub *sequence.Subblock) {
		sub.Lane.Verdicts, s.Queue[0].Until, s.Debt, s.Debts = []sequence.Verdict{{Kind: sequence.NoRoom}}, sub.Slot, 2, debts
	})
	for turns, name := range []string{"drops an entry that had no turn", "drops an entry after one turn", "drops an entry after two turns"} {
		add(name, func(s *lane.State, sub *sequence.Subblock) {
			s.Queue[0].Until, s.Queue[0].Turns, s.Debts = sub.Slot-1, uint64(turns), debts
		})
	}
	add("repays the last debt", func(s *lane.State, _ *sequence.Subblock) {
		s.Queue, s.Debts = nil, []lane.Debt{{Chain: 901, Subblocks: 1}}
	})
	Require(t, "lane4.json", made)
}
