package chain_container

import (
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity"
)

// l1Follower is a verifier that compares its results with L1 after the reset of a driver.
type l1Follower interface {
	DriverReset(chain eth.ChainID)
	ComparedWithL1(chain eth.ChainID) bool
	L1Inclusion(timestamp uint64) (eth.BlockID, error)
}

// DriverReset is called by the driver's engine controller at the beginning of a reset.
func (c *simpleChainContainer) DriverReset() {
	if f, ok := c.registeredVerifier().(l1Follower); ok {
		f.DriverReset(c.chainID)
	}
}

// comparesWithL1 says whether a verifier has yet to compare its results with L1 after this chain's reset. Until
// then they may be void.
func (c *simpleChainContainer) comparesWithL1(v activity.VerificationActivity) bool {
	f, ok := v.(l1Follower)
	return ok && !f.ComparedWithL1(c.chainID)
}
