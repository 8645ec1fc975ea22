package local

import (
	"context"

	"github.com/ethereum/go-ethereum/miner"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Market implements engine.MarketReader.
func (s *Session) Market(ctx context.Context, opts engine.FillOptions) (*engine.Market, error) {
	const what = "market"
	leave, err := s.enterFor(ctx, what, Stateless)
	if err != nil {
		return nil, err
	}
	defer leave()
	order, err := miner.ParseOrder(string(opts.Order))
	if err != nil {
		return nil, s.wrap(what, err)
	}
	m, err := s.Miner.Market(miner.FillOptions{Order: order, Interop: opts.Interop, Skip: miner.AnyOf(opts.Skip)})
	if err != nil {
		return nil, s.wrap(what, err)
	}
	return &engine.Market{Gas: m.Gas, DA: m.DA, TxDA: m.TxDA, MinTip: m.MinTip, Included: toBids(m.Included), Waiting: toBids(m.Waiting)}, nil
}

func toBids(bids []miner.Bid) []engine.Bid {
	out := make([]engine.Bid, len(bids))
	for i, b := range bids {
		out[i] = engine.Bid(b)
	}
	return out
}
