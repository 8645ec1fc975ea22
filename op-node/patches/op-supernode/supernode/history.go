package supernode

import (
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/sources"
	cc "github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

// History returns that of a chain, or false if the supernode has no such chain.
func (s *Supernode) History(chain eth.ChainID) (cc.History, bool) {
	h, ok := s.chains[chain].(cc.History)
	return h, ok
}

// L1 returns the client that the chains share.
func (s *Supernode) L1() *sources.L1Client { return s.l1Client }
