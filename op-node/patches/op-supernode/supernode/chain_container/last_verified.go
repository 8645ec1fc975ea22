package chain_container

import (
	"fmt"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// LastVerified returns the verifier's newest result for the chain, and the L1 block on which it depends. Unlike
// FullyVerifiedL2Head it also answers while the driver resets: the caller compares that block with L1.
func (c *simpleChainContainer) LastVerified() (head rollup.VerifierHead, l1 eth.BlockID, err error) {
	v := c.registeredVerifier()
	if v == nil {
		return rollup.VerifierHead{Source: rollup.VerifierHeadPreActivation}, l1, nil
	}
	head, err = c.verifierContribution(v.LatestVerifiedL2Block(c.chainID))
	if err != nil || head.Source != rollup.VerifierHeadVerified {
		return head, l1, err
	}
	f, ok := v.(l1Follower)
	if !ok {
		return head, l1, fmt.Errorf("verifier %s does not name the L1 blocks of its results", v.Name())
	}
	l1, err = f.L1Inclusion(head.Timestamp)
	return head, l1, err
}
