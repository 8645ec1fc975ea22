package fees

import (
	"cmp"
	"context"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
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

// Block is what payments depend on in a chain's next block.
type Block struct {
	BaseFee      *big.Int
	FeeRecipient common.Address
}

// SurelyPaid returns what a bundle pays at least if it is executed, given its items' transactions and their senders. Only the sender
// of its last transaction counts: one before that may be a stranger.
func SurelyPaid(b *sequence.Bundle, txs []*types.Transaction, senders []common.Address, blockOf func(sequence.ChainID) Block) []Part {
	work := Work{Chains: b.Chains()}
	var payer *common.Address
	for i, signed := range slices.Backward(txs) {
		if signed == nil {
			continue
		}
		payer = cmp.Or(payer, &senders[i])
		if senders[i] != *payer {
			continue
		}
		it := &b.Items[i]
		block := blockOf(it.Chain)
		tx := Declared(it.Chain, Own, signed, params.TxGas, block.BaseFee)
		if isTransferTo(signed, block.FeeRecipient) && !it.MayRevert {
			tx.Transfer = signed.Value()
		}
		work.Txs = append(work.Txs, tx)
	}
	bill := Price(&work, nil)
	if b.Terms != nil && b.Terms.Rebate > 0 {
		wei := bill.On(b.Items[0].Chain).Paid
		wei.Sub(wei, new(big.Int).SetUint64(b.Terms.Rebate))
	}
	return bill.Parts
}

func isTransferTo(tx *types.Transaction, recipient common.Address) bool {
	return tx.To() != nil && *tx.To() == recipient && len(tx.Data()) == 0
}

// Metered has a simulation count all that a bundle gives the fee recipients, as an auction does. That takes calls to the engines.
func Metered(ctx context.Context) context.Context { return context.WithValue(ctx, meteredKey{}, true) }

// IsMetered says whether Metered has marked the context.
func IsMetered(ctx context.Context) bool { return ctx.Value(meteredKey{}) != nil }

type meteredKey struct{}
