package runcfg

import "github.com/ethereum/go-ethereum/common"

// RotatingSigner keeps to its key for a while after L1 has named another. A node that starts in that time has not seen the
// change, and would refuse to publish its own blocks.
type RotatingSigner interface {
	// Outgoing returns the key in use, if it is about to be replaced.
	Outgoing() (common.Address, bool)
}

func (r *RuntimeConfig) outgoing() (common.Address, bool) {
	if r.Own == nil {
		return common.Address{}, false
	}
	return r.Own.Outgoing()
}
