package preflight

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// The rows of a node that moves between sequencing alone and a set.
func init() {
	usual := func(*operators.Genesis) {}
	maps.Copy(table, map[string]func(*setup){
		"the hand-over would change bundles.encrypted from true to false": func(s *setup) { s.agreeOn(usual).handsOver(".bundles.encrypted") },
		"the hand-over would change order from priority to fcfs": func(s *setup) {
			s.agreeOn(func(g *operators.Genesis) { g.Params.Order = "fcfs" }).handsOver()
		},
		"the hand-over would change encrypted.slot-gas from 5000000 to unset": func(s *setup) { s.agreeOn(usual).handsOver(".relay.slot-gas=5000000") },
		"the hand-over would change sync-chains from 10,130 to unset":         func(s *setup) { s.handsOver(".sync-chains=10,130") }, // at version 1
		"the hand-over would change refunds from backrun-rebate to off": func(s *setup) { // which only the running node has
			s.agreeOn(usual).handsOver().running(enginetest.Answers{"sharedseq_protocol": `{"parameters": {"refunds": "backrun-rebate"}}`})
		},
		"not checked: the parameters of the op-node that runs": func(s *setup) { s.handsOver().online() },

		".* has the data of a set, on which op-node does not": func(s *setup) { s.hasSetsSlot().only(10, 130) },
		"warning: the set has agreed on sync-chains=10,130, and alone": func(s *setup) {
			s.synchronous("10,130")
			s.hasSetsSlot().only(10, 130).with(".leave-set")
		},
		"not checked: whether .* has the data of a set": func(s *setup) {
			require.NoError(s.t, os.WriteFile(s.only(10, 130).ledgerDir(), nil, 0o600))
		},
	})
}

func TestSoloOnTheDataOfASet(t *testing.T) {
	s := &setup{operator: newOperator(t), t: t}
	s.agreeOn(func(*operators.Genesis) {}).hasSetsSlot().only(10, 130)
	refused := func(more ...string) bool {
		return strings.Contains(strings.Join(s.check(t, s.opts, more...), "\n"), "has the data of a set")
	}
	require.True(t, refused())
	require.Empty(t, s.check(t, s.opts, "--shared-sequencer.leave-set"))
	s.store(nil)
	require.False(t, refused(), "it has left")
}

// handsOver makes this node the first operator.
func (s *setup) handsOver(flags ...string) *setup {
	keys, err := cometbft.ReadKeys(s.consensusDir())
	require.NoError(s.t, err)
	return s.with(".take-over-from=" + keys.NodeID).with(flags...)
}

func (s *setup) ledgerDir() string { return filepath.Join(s.data, "shared-sequencer", "ledger") }

func (s *setup) hasSetsSlot() *setup {
	genesis, err := operators.LoadGenesis(s.genesis)
	require.NoError(s.t, err)
	state := agreed.Genesis(genesis)
	state.Height = 1
	state.Last = state.Now
	agreement, err := state.Encode(nil)
	require.NoError(s.t, err)
	s.store(agreement)
	return s
}

// store appends a slot to the ledger. One without an agreement is a solo operator's.
func (s *setup) store(agreement []byte) {
	led, err := ledger.OpenContext(s.t.Context(), s.ledgerDir(), testflags.Log(s.t))
	require.NoError(s.t, err)
	slot, parent, _ := led.Last()
	require.NoError(s.t, led.Append(s.t.Context(), &ledger.Record{Agreement: agreement, Subblocks: []*sequence.Subblock{{
		Slot: slot + 1, Parent: parent, Openings: []sequence.Opening{{Chain: 10}}, Results: []sequence.Result{{Chain: 10}},
		Seals: []sequence.Seal{{Chain: 10, BlockHash: common.Hash{1}, Number: 1}},
	}}}))
	require.NoError(s.t, led.Close())
}
