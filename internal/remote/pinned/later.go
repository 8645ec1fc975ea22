package pinned

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// These methods build a preview's blocks on top of a sealed one.

// secondsApart is the time between two blocks of eth_simulateV1, on any chain.
const secondsApart = 12

// advance begins the chain's next block as eth_simulateV1 does, so that a call sees the same one whether or not it is remote.
// Its roots and bloom filter stay empty.
func (b *block) advance() {
	parent, hash := b.header, b.header.Hash()
	b.hashes[parent.Number.Uint64()] = hash
	b.header = types.CopyHeader(parent)
	b.header.ParentHash = hash
	b.header.Number = new(big.Int).Add(parent.Number, common.Big1)
	b.header.Time += secondsApart
	b.header.BaseFee = new(big.Int) // which is the price of its calls too
	b.header.MixDigest = common.Hash{}
	b.header.ParentBeaconRoot = new(common.Hash)
	b.header.Root, b.header.TxHash, b.header.ReceiptHash = common.Hash{}, common.Hash{}, common.Hash{}
	b.header.Bloom, b.header.GasUsed = types.Bloom{}, 0
}

// include is probe, but keeps what the calls have done.
func (b *block) include(ctx context.Context, first engine.Call) (engine.Probed, error) {
	run, after, err := b.probe(ctx, first)
	if err != nil {
		return run, err
	}
	b.kept = after
	b.keptLogs += uint32(len(run.Logs))
	for _, next := range run.Then {
		b.keptLogs += uint32(len(next.Logs))
	}
	return run, nil
}

// override changes the state that later calls find.
func (b *block) override(all Overrides) error {
	db, err := b.scratch()
	if err != nil {
		return err
	}
	for account, o := range all {
		if o.Nonce != nil {
			db.SetNonce(account, uint64(*o.Nonce), tracing.NonceChangeUnspecified)
		}
		if o.Balance != nil {
			db.SetBalance(account, (*uint256.Int)(o.Balance), tracing.BalanceChangeUnspecified)
		}
		if o.Code != nil {
			db.SetCode(account, *o.Code, tracing.CodeChangeUnspecified)
		}
		if o.State != nil {
			db.SetStorage(account, o.State)
		}
		for key, value := range o.StateDiff {
			db.SetState(account, key, value)
		}
	}
	db.Finalise(false)
	b.kept = db
	return b.err
}
