package supernode

import (
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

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

// closeIfUnfinished follows New, which sets httpServer last. If a damaged store has failed New, the next attempt in this
// process would wait for ever for the locks of the stores that it has opened.
func (s *Supernode) closeIfUnfinished() {
	if s.httpServer != nil {
		return
	}
	for _, chain := range s.chains {
		cc.CloseUnstarted(chain)
	}
}
