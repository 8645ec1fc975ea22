package builder

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// What a bundle needs and pays, by what it declares.

// leastRelayGas is less than any relay uses.
const leastRelayGas = 50_000

func (d *draft) baseFee(chain sequence.ChainID) *big.Int {
	return d.blocks[chain].Session.Header().BaseFee
}

// declared returns a bundle's needs by its gas limits and tips, and the least that it can need.
func (d *draft) declared(e *bundlepool.Entry) (most, least outcome.Needs) {
	var large, small fees.Work
	for i, tx := range e.Transactions {
		chain := e.Bundle.Items[i].Chain
		l, s := fees.Tx{Chain: chain, Claim: usualRelay}, fees.Tx{Chain: chain}
		s.Size = (room.Size{room.Gas: params.TxGas, room.DA: types.MinTransactionSize.Uint64()})
		if tx != nil {
			l, s.Claim = fees.Declared(chain, fees.Own, tx, tx.Gas(), d.baseFee(chain)), room.Claim{}.With(tx, params.TxGas, false)
		}
		large.Txs, small.Txs = append(large.Txs, l), append(small.Txs, s)
	}
	bill := fees.Price(&large, d.books)
	most = outcome.Needs{Parts: bill.Parts, Offer: bill.Paid, Ceilings: map[sequence.ChainID]outcome.Tip{}}
	offer := bill.Paid
	if in := e.Bundle.Intent(); in != nil && in.Fee != nil {
		offer = in.Fee
	}
	for _, p := range bill.Parts {
		if p.Relays > 0 {
			tip := new(big.Int).Div(offer, big.NewInt(leastRelayGas))
			most.Ceilings[p.Chain] = outcome.Tip{PerGas: tip.Add(tip, d.books.MinTip(p.Chain)).Add(tip, common.Big1), For: p.Claim}
		}
	}
	return most, outcome.Needs{Parts: fees.Price(&small, d.books).Parts}
}

// sureBid is what a bundle pays at least if it is executed.
func (d *draft) sureBid(e *bundlepool.Entry) fees.Bid {
	parts := fees.SurelyPaid(e.Bundle, e.Transactions, e.Senders, func(chain sequence.ChainID) fees.Block {
		return fees.Block{BaseFee: d.baseFee(chain), FeeRecipient: d.blocks[chain].FeeRecipient}
	})
	return fees.BidOf(parts, d.Version)
}

// needsMeter says whether more than a bundle's priority fees may decide about it. It may have waited before.
func (d *draft) needsMeter(e *bundlepool.Entry, needs outcome.Needs) bool {
	for i, tx := range e.Transactions {
		chain := e.Bundle.Items[i].Chain
		if least := d.books.MinTip(chain); tx != nil && least.Sign() > 0 {
			if tip, err := tx.EffectiveGasTip(d.baseFee(chain)); err != nil || tip.Cmp(least) < 0 || e.Bundle.Terms != nil {
				return true
			}
		}
	}
	if needs.Parts == nil {
		needs, _ = d.declared(e)
	}
	return needs.Owes(d.books)
}
