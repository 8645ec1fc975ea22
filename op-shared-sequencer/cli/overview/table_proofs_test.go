package overview

import (
	"maps"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// The table of package readiness has the findings that status only passes on.
func init() {
	maps.Copy(noting, map[string]func(*node){
		"not checked: fault proofs, which this op-node does not check": func(n *node) { n.status.FaultProofs = nil },
		"not checked: fault proofs, as the node is still asking":       func(n *node) { n.status.FaultProofs = new(client.FaultProofs) },
		"warning  a gap in the safe heads": func(n *node) {
			n.status.FaultProofs = &client.FaultProofs{Checked: true, Findings: []client.ProofFinding{{Text: "a gap in the safe heads"}}}
		},
	})
}
