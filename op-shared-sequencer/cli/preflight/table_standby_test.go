package preflight

import (
	"maps"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/handovertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

var firstNode = strings.Repeat("ab", 20)

func init() {
	dead := func(s *setup, id string) { s.standsBy(".consensus.peers=" + handovertest.Dead(s.t, id)) }
	maps.Copy(table, map[string]func(*setup){
		"--shared-sequencer.take-over-from names this node, and .* has no ledger": func(s *setup) {
			keys, err := cometbft.ReadKeys(s.consensusDir())
			require.NoError(s.t, err)
			s.with(".take-over-from=" + keys.NodeID)
		},
		"--shared-sequencer.operator-key-file: .* is not an operator": func(s *setup) {
			s.set(s.t, common.Address{1}, operators.ConsensusKey{1}, 10, 130)
			s.standsBy()
		},
		"op-node does not stand by with these settings":   func(s *setup) { s.standsBy() },
		"the newest blocks cannot be read":                func(s *setup) { s.standsBy() },
		"chain 10: this node is at block 5, .* behind":    func(s *setup) { s.withClients().standsBy() },
		"peer .* does not stand by: .*refused":            func(s *setup) { dead(s, strings.Repeat("cd", 20)) },
		"not checked: the followers":                      func(s *setup) { s.standsBy(".consensus.peers=follower:" + firstNode) },
		"not checked: the first operator":                 func(s *setup) { dead(s, firstNode) },
		"warning: peer .* runs the set already":           func(s *setup) { s.standsBy(".consensus.peers=" + handovertest.Running(s.t, "test")) },
		"no peer answers with the keys .* for bob":        func(s *setup) { s.besideBob(func(g *handover.Greeting) { g.ConsensusKey[0]++ }) },
		"operator bob cannot void a hand-over":            func(s *setup) { s.besideBob(func(g *handover.Greeting) { g.Voids = false }) },
		"operator bob: its settings cannot be read":       func(s *setup) { s.besideBob(func(g *handover.Greeting) { g.Announcement = nil }) },
		"chain 10: operator bob is at block 0, .* behind": func(s *setup) { s.besideBob(func(*handover.Greeting) {}) },
		"the blocks of operator bob cannot be compared":   func(s *setup) { s.besideBob(func(*handover.Greeting) {}) },
		"chain 10: operator bob has another block 0":      func(s *setup) { s.withClients().besideBob(func(*handover.Greeting) {}) },
		"operator bob has rollup-config.10=0x1, expected": func(s *setup) {
			s.besideBob(func(g *handover.Greeting) {
				g.Announcement = protocol.Announcement{Newest: protocol.Highest(), Settings: protocol.Settings{{Name: "rollup-config.10", Value: "0x1"}}}.Encode()
			})
		},
		"warning: chain 10: its client has no peers": func(s *setup) {
			s.unpatched(enginetest.Answers{"net_peerCount": `"0x0"`}).standsBy().withBob()
		},
		"not checked: chain 10: whether its client has peers": func(s *setup) { s.unpatched(nil).standsBy().withBob() },
	})
}

func (s *setup) standsBy(flags ...string) *setup {
	return s.online(".take-over-from=" + firstNode).with(flags...)
}

// withClients gives both chains clients whose block 5 is old.
func (s *setup) withClients() *setup {
	return s.client(nil).with("--vn.130.l2=" + ourOpGeth(s.t, enginetest.Answers{"eth_chainId": `"0x82"`}))
}

// besideBob adds an operator whose node stands by.
func (s *setup) besideBob(change func(*handover.Greeting)) {
	s.withBob()
	set, err := operators.LoadGenesis(s.genesis)
	require.NoError(s.t, err)
	bob, _ := operators.NewSet(set).Operator(common.Address{1})
	g := handover.Greeting{Set: set.ID(), Voids: true, Operator: bob.Address, ConsensusKey: bob.ConsensusKey, Announcement: protocol.Announcement{Newest: protocol.Highest()}.Encode()}
	change(&g)
	s.standsBy(".consensus.peers=" + handovertest.StandingBy(s.t, func(string) handover.Greeting { return g }))
}
