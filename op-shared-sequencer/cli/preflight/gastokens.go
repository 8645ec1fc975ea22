package preflight

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/gastoken"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// gasTokens warns of auctions and refunds if a chain has a custom gas token. agreed is empty for a solo operator.
func (c *checker) gasTokens(ctx context.Context, s *config.SharedSequencer, agreed protocol.Settings) {
	market := gastoken.Market{BundleOrder: string(s.BundleOrder), Refunds: s.Refunds}.With(agreed)
	if !market.Compares(len(s.Chains)) {
		return
	}
	for _, id := range c.answering {
		at, _ := s.Scheduler(id)
		ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
		custom, err := stake.HasCustomGasToken(ctx, at)
		cancel()
		if err != nil {
			c.unchecked("chain %s: whether it has a custom gas token, which auctions and refunds would take for ether (%s): check again when its client answers", id, err)
		}
		if !custom {
			continue
		}
		for _, text := range market.Warnings(uint64(id)) {
			c.warn("%s", text)
		}
	}
}
