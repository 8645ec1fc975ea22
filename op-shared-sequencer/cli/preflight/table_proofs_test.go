package preflight

import (
	"fmt"
	"maps"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// The table of package readiness has the findings that check-config only passes on.
func init() {
	maps.Copy(table, map[string]func(*setup){
		"--shared-sequencer.fault-proofs.kona-rpc: chain 10: expected an HTTP": func(s *setup) { s.with(".fault-proofs.kona-rpc=10=localhost:8545") },
		"--shared-sequencer.fault-proofs.withdrawals-rpc: chain 5 is not":      func(s *setup) { s.with(".fault-proofs.withdrawals-rpc=5=http://localhost") },

		"not checked: chains 10, 130: whether any client can prove withdrawals": func(s *setup) { s.withGames() },
		"chain 10: the client of .* cannot serve kona-host": func(s *setup) {
			s.withGames().with(".fault-proofs.kona-rpc=10=" + s.serve(enginetest.Answers{"eth_chainId": `"0xa"`}))
		},
		"chain 10: the client of .* cannot prove withdrawals": func(s *setup) {
			s.withGames().with(".fault-proofs.withdrawals-rpc=10=" + s.serve(enginetest.Answers{"eth_chainId": `"0x5"`}))
		},
		"not checked: chain 10: whether the client of .* can prove withdrawals .*busy": func(s *setup) {
			s.withGames().with(".fault-proofs.withdrawals-rpc=10=" + s.serve(enginetest.Answers{"eth_chainId": refusal}))
		},
	})
}

// withGames gives the chains an L1 on which every address is 8, as are the game type and the anchor's root.
func (s *setup) withGames() *setup {
	words := fmt.Sprintf(`"0x%064x%064x"`, 8, 0)
	return s.online("--l1=" + s.serve(enginetest.Answers{"eth_chainId": `"0x1"`, "eth_call": words}))
}
