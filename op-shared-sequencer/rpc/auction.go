package rpc

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Auction is how leaders rank bundles at the moment.
type Auction struct {
	Version uint64 // of the protocol
	// Prices returns those of a chain's next block, false if they are unknown.
	Prices func(sequence.ChainID) (fees.Prices, bool)
}

// auction returns nil unless bundles are auctioned.
func (a *API) auction() *Auction {
	if a.cfg.Auction == nil {
		return nil
	}
	return a.cfg.Auction()
}

// sureBid is that of a bundle in the pool, as leaders rank it before they run it. It is nil without an auction, or a chain's base fee.
func (a *API) sureBid(hash common.Hash) *AuctionBid {
	auction := a.auction()
	if auction == nil {
		return nil
	}
	e, ok := a.pool.Get(hash)
	if !ok {
		return nil
	}
	blocks := map[sequence.ChainID]fees.Block{}
	for _, chain := range e.Bundle.Chains() {
		prices, known := auction.Prices(chain)
		if !known {
			return nil
		}
		blocks[chain] = fees.Block{BaseFee: prices.BaseFee, FeeRecipient: predeploys.SequencerFeeVaultAddr}
	}
	parts := fees.SurelyPaid(e.Bundle, e.Transactions, e.Senders, func(chain sequence.ChainID) fees.Block { return blocks[chain] })
	return auction.bid(parts, "without what contracts pay, the bundle's bid")
}

// farBelow is the factor by which a bid may count for less than its average payment to a chain, before its sender is warned.
const farBelow = 10

// bid describes payments. A warning begins with the subject.
func (a *Auction) bid(parts []fees.Part, subject string) *AuctionBid {
	bid := fees.BidOf(parts, a.Version)
	out := &AuctionBid{Counts: atLeastZero(bid.Each), Sum: atLeastZero(bid.Sum)}
	for _, p := range parts {
		out.Payments = append(out.Payments, client.Payment{ChainID: hexutil.Uint64(p.Chain), Paid: atLeastZero(p.Paid)})
	}
	if counts := out.Counts.ToInt(); fees.For(farBelow*uint64(len(parts)), counts).Cmp(bid.Sum) < 0 {
		lowest := slices.MinFunc(parts, func(p, q fees.Part) int { return p.Paid.Cmp(q.Paid) })
		out.Warning = fmt.Sprintf("%s of %s counts for only %s in an auction, which is what chain %s gets: pay the bid on each of the bundle's chains",
			subject, input.FormatEther(bid.Sum), input.FormatEther(counts), lowest.Chain)
	}
	return out
}

// atLeastZero makes a quantity, which cannot be negative.
func atLeastZero(wei *big.Int) *hexutil.Big {
	if wei.Sign() < 0 {
		return new(hexutil.Big)
	}
	return (*hexutil.Big)(wei)
}
