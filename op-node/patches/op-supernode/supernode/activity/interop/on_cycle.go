package interop

import (
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// resolveOffCycle leaves only those nodes unresolved that depend on themselves. checkCycle also leaves all that a cycle
// depends on, whose blocks later verifiers and the fault proof keep.
//
// It is Tarjan's search for strongly connected components. The gas of one timestamp's blocks bounds its depth.
func resolveOffCycle(graph *dependencyGraph) {
	done := len(*graph)                // above every place
	place := map[*dependencyNode]int{} // on the stack
	var stack []*dependencyNode
	var lowest func(n *dependencyNode) int
	lowest = func(n *dependencyNode) int {
		if at, seen := place[n]; seen {
			return at
		}
		own, reached := len(stack), done
		place[n], stack = own, append(stack, n)
		for _, next := range n.dependsOn {
			reached = min(reached, lowest(next))
		}
		n.resolved = reached > own
		if reached < own {
			return reached
		}
		for _, member := range stack[own:] {
			place[member] = done
		}
		stack = stack[:own]
		return done
	}
	for _, n := range *graph {
		lowest(n)
	}
}

// ChainsOnCycles gives tests the verifier's verdict on the executing messages of a timestamp, by chain and log index.
func ChainsOnCycles(timestamp uint64, executed map[eth.ChainID]map[uint32]*messages.ExecutingMessage) map[eth.ChainID]bool {
	graph := buildCycleGraph(timestamp, executed)
	if checkCycle(graph) == nil {
		return map[eth.ChainID]bool{}
	}
	return collectCycleParticipants(graph)
}
