package supernode

import "github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"

// VerifierFaults returns what is wrong with the verifier and its stores. It waits for nothing.
func (s *Supernode) VerifierFaults() (faults []interop.Fault) {
	for id := range s.chains {
		if history, ok := s.History(id); ok && history.DenyListDamaged() {
			faults = append(faults, interop.Fault{Kind: interop.DenyListDamaged, Chain: id})
		}
	}
	for _, a := range s.activities {
		if verifier, ok := a.(*interop.Interop); ok {
			faults = append(faults, verifier.Faults()...)
		}
	}
	return faults
}
