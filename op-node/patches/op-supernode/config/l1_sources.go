package config

import (
	"github.com/ethereum-optimism/optimism/op-node/node"
	"github.com/ethereum-optimism/optimism/op-service/sources"
)

// L1Sources are clients of L1 that the supernode uses in place of its own.
type L1Sources struct {
	// Client serves the verifier of messages.
	Client *sources.L1Client
	// Override sets the L1 source and the beacon client of a chain's virtual nodes. It is called once for each chain.
	Override func(*node.InitializationOverrides)
}
