package overview

import (
	"maps"
)

// The table of package readiness has the findings that status only passes on.
func init() {
	maps.Copy(noting, map[string]func(*node){
		"not checked: fault proofs, which this op-node does not check": func(n *node) { n.status.FaultProofs = nil },
	})
}
