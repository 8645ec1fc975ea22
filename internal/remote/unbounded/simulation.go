package unbounded

import "cmp"

const (
	// gasCap is what clients give all calls of a request together, by default.
	gasCap = 50_000_000
	// maxCalls is how many calls may share all of it. They can return 29 MB.
	maxCalls = 32
)

// CheckSimulation refuses calls that could return too much. It takes their gas limits, of which 0 means any.
//
// The gas of memory grows with its square. So n calls that share some gas can return the root of n times as much as one call, and
// the product of the two says how much that is.
func CheckSimulation(limits []uint64) error {
	var gas uint64
	for _, limit := range limits {
		gas += min(cmp.Or(limit, gasCap), gasCap)
	}
	calls := uint64(len(limits))
	if calls*min(gas, gasCap) <= maxCalls*gasCap {
		return nil
	}
	return invalid("this node's client cannot bound the answer to %d calls: simulate at most %d at a time, or give each a gas limit, with at most %d in all",
		calls, maxCalls, maxCalls*gasCap/calls)
}
