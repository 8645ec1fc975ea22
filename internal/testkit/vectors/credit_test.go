package vectors

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A sealing subblock of protocol version 2 settles the opened envelope in a state that the release has stored.
func TestSpecCredit(t *testing.T) {
	released := Load(t, "lane.json")
	stored := released[slices.IndexFunc(released, func(v Vector) bool { return v.Name == "with an opened envelope" })].Encoding
	var made []Vector
	add := func(name string, v sequence.Verdict, change func(*lane.State)) {
		before := must(lane.DecodeState(append([]byte{1}, stored...)))
		change(before)
		sub := sealing()
		sub.Version, sub.Lane = protocol.V2, &sequence.Lane{Verdicts: []sequence.Verdict{v}}
		if v.Kind == sequence.Ran {
			b := bundleWith(nil)
			for _, it := range b.Items {
				step := sequence.Step{Chain: it.Chain, Bundle: b.Hash(), Expiry: b.Expiry, Relay: it.Relay(), MayRevert: it.MayRevert, Transactions: [][]byte{it.Transaction}}
				sub.Steps = append(sub.Steps, step)
			}
			sequence.SetKind(sub.Steps, sequence.BundleStep, protocol.V2)
		}
		after := must(before.Next(lane.NewReader(), before.Set, nil, sub)).Encode()
		made = append(made, Vector{
			Type: "LaneState", Name: name, Encoding: after[1:], Value: Fields(must(lane.DecodeState(after))),
			Given: Values{"before": before.Encode()[1:], "subblock": sub.Encode()},
		})
	}
	credit := func(gas uint64) []lane.Account {
		return []lane.Account{{Address: common.Address{0, 1}, Credit: 1}, {Address: addressOf("sender"), Credit: gas}}
	}
	add("earns credit", sequence.Verdict{Kind: sequence.Ran, Paid: 21_000}, func(*lane.State) {})
	add("fails without credit", sequence.Verdict{Kind: sequence.Failed}, func(*lane.State) {})
	add("fails with some credit, at twice the price", sequence.Verdict{Kind: sequence.Failed}, func(s *lane.State) {
		s.Accounts, s.CoveredGas = credit(84_001), 15_000_000
	})
	add("earns after a day", sequence.Verdict{Kind: sequence.Ran, Paid: 21_000}, func(s *lane.State) {
		s.Accounts, s.WastedGas = credit(lane.MaxCredit), 1
		s.Now -= 24 * 60 * 60
	})
	Require(t, "lane2.json", made)
}
