package rollup

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"
)

// LagoonCrossing knows with which upgrade transactions a chain has crossed Lagoon. They have changed from release to release.
type LagoonCrossing interface {
	// Upgrade returns those that end the chain's first block of Lagoon. It returns none if the chain has yet to cross, or has
	// crossed with the node's own. An error means that this is not known now.
	Upgrade(ctx context.Context) ([]hexutil.Bytes, error)
}
