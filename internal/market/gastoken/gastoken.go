// Package gastoken says what goes wrong when chains with different gas tokens share a sequencer, which compares all amounts as wei.
package gastoken

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Market has the parameters that compare one chain's wei with another's.
type Market struct{ BundleOrder, Refunds string }

// With returns the market under a set's parameters. Those that a set has not agreed on stay as they are.
func (m Market) With(agreed protocol.Settings) Market {
	agreed = agreed.WithDefaults()
	if order, ok := agreed.Get("bundles.order"); ok {
		m.BundleOrder = order
	}
	if refunds, ok := agreed.Get("refunds"); ok {
		m.Refunds = refunds
	}
	return m
}

func (m Market) auctions() bool { return m.BundleOrder == "auction" }
func (m Market) refunds() bool  { return m.Refunds == protocol.RefundsBackrun }

// Compares says whether a gas token matters among so many chains.
func (m Market) Compares(chains int) bool { return chains > 1 && (m.auctions() || m.refunds()) }

// Warnings are for a chain that has a custom gas token.
func (m Market) Warnings(chain uint64) (texts []string) {
	if m.auctions() {
		texts = append(texts, fmt.Sprintf("chain %d has a custom gas token, and auctions compare its wei with ether's, so a bid that is worth less can win: "+
			"expected bundles.order=arrival", chain))
	}
	if m.refunds() {
		texts = append(texts, fmt.Sprintf("chain %d has a custom gas token, and refunds compare its wei with ether's, so a rebate can be worth more than was paid for it: "+
			"expected refunds=%s", chain, protocol.RefundsOff))
	}
	return texts
}
