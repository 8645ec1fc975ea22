package fees

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Bid ranks work in an auction, in wei.
type Bid struct {
	// Each is what every one of its chains gets. It comes first, because a chain's owner pays its own vault for free.
	// Before protocol version 4 it is the sum, on which bidders there rely.
	Each *big.Int
	Sum  *big.Int
}

// BidOf ranks a bill's parts at a protocol version.
func BidOf(parts []Part, version uint64) Bid {
	sum := new(big.Int)
	for _, p := range parts {
		sum.Add(sum, p.Paid)
	}
	if version < protocol.V4 || len(parts) == 0 {
		return Bid{sum, sum}
	}
	return Bid{slices.MinFunc(parts, func(p, q Part) int { return p.Paid.Cmp(q.Paid) }).Paid, sum}
}

// Cmp is positive if b wins.
func (b Bid) Cmp(other Bid) int { return cmp.Or(b.Each.Cmp(other.Each), b.Sum.Cmp(other.Sum)) }
