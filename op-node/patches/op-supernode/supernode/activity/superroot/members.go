package superroot

import (
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
)

// asOf returns the activity for the chains that were verified at a timestamp. Upstream takes today's, so after a chain
// has joined it refuses older super roots.
func (s *Superroot) asOf(timestamp uint64) (*Superroot, error) {
	verifier, ok := s.verified.(*interop.Interop)
	if !ok {
		return s, nil
	}
	ids, err := verifier.ChainsAt(timestamp)
	if ids == nil || err != nil {
		return s, err
	}
	chains, err := interop.Among(s.chains, ids, timestamp)
	return New(s.log, chains, s.verified), err
}
