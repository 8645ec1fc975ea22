package builder

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// newLot has what a bundle pays at least if it is executed, without running it. Only the sender of its last transaction counts:
// one before that may be a stranger.
func (r *run) newLot(e *bundlepool.Entry) *lot {
	l := &lot{Entry: e, wei: new(big.Int)}
	if in := e.Bundle.Intent(); in != nil {
		l.gas = in.Work()
	}
	var payer *common.Address
	for i, tx := range slices.Backward(e.Transactions) {
		if tx == nil {
			continue
		}
		l.gas += tx.Gas()
		if payer == nil {
			payer = &e.Senders[i]
		}
		if e.Senders[i] != *payer {
			continue
		}
		it := &e.Bundle.Items[i]
		b := r.blocks[it.Chain]
		if tip, err := tx.EffectiveGasTip(b.Session.Header().BaseFee); err == nil {
			l.wei.Add(l.wei, new(big.Int).Mul(tip, new(big.Int).SetUint64(params.TxGas)))
		}
		if to := tx.To(); to != nil && *to == b.FeeRecipient && len(tx.Data()) == 0 && !it.MayRevert {
			l.wei.Add(l.wei, tx.Value())
		}
	}
	if t := e.Bundle.Terms; t != nil {
		l.wei.Sub(l.wei, new(big.Int).SetUint64(t.Rebate))
	}
	return l
}

// metered returns a bundle's blocks, with sessions that add to paid what its transactions give the fee recipients.
func (r *run) metered(ctx context.Context, e *bundlepool.Entry, paid *big.Int) map[sequence.ChainID]*Block {
	blocks := map[sequence.ChainID]*Block{}
	for _, id := range e.Bundle.Chains() {
		b := *r.blocks[id]
		b.Session = &meter{Session: b.Session, recipient: b.FeeRecipient, public: b.public(ctx, e), paid: paid}
		blocks[id] = &b
	}
	return blocks
}

// public returns the transactions of a bundle, with the one that it follows, that the block can have without the bundle.
func (b *Block) public(ctx context.Context, e *bundlepool.Entry) []common.Hash {
	public := []common.Hash{e.Bundle.Terms.Followed()}
	var own []common.Hash
	for i, tx := range e.Transactions {
		if tx != nil && e.Bundle.Items[i].Chain == b.Chain {
			own = append(own, tx.Hash())
		}
	}
	if b.Public == nil {
		return public
	}
	found, _ := b.Public.Find(ctx, own) // a chain that does not answer fails in the run
	for i, f := range found {
		if f.Raw != nil {
			public = append(public, own[i])
		}
	}
	return public
}

// meter is a session that adds up what transactions give its fee recipient, but for public ones.
type meter struct {
	engine.Session
	recipient common.Address
	public    []common.Hash
	paid      *big.Int // wei
}

func (m *meter) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	return m.measure(ctx, tx, func() (engine.TxResult, error) { return m.Session.Include(ctx, tx) })
}

func (m *meter) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	return engine.Probe(ctx, m.Session, call)
}

// Refund takes off what goes back to the sender of a public transaction. Of another, the fee recipient's balance shows that.
func (m *meter) Refund(ctx context.Context, raw []byte, wei uint64, agreed bool) (engine.TxResult, error) {
	res, err := m.measure(ctx, raw, func() (engine.TxResult, error) { return m.Session.Refund(ctx, raw, wei, agreed) })
	tx := new(types.Transaction)
	if err != nil || res.GasRefund == nil || !slices.Contains(m.public, res.Hash) || tx.UnmarshalBinary(raw) != nil {
		return res, err
	}
	tip, err := tx.EffectiveGasTip(m.Header().BaseFee)
	if err == nil {
		m.paid.Sub(m.paid, new(big.Int).Mul(tip, new(big.Int).SetUint64(*res.GasRefund)))
	}
	return res, err
}

func (m *meter) measure(ctx context.Context, tx []byte, run func() (engine.TxResult, error)) (engine.TxResult, error) {
	if m.recipient == (common.Address{}) || slices.Contains(m.public, crypto.Keccak256Hash(tx)) {
		return run()
	}
	const unread = "reading the fee recipient's balance: %w"
	before, err := m.Account(ctx, m.recipient)
	if err != nil {
		return engine.TxResult{}, fmt.Errorf(unread, err)
	}
	res, err := run()
	if err != nil {
		return res, err
	}
	after, err := m.Account(ctx, m.recipient)
	if err != nil {
		return res, fmt.Errorf(unread, err)
	}
	m.paid.Add(m.paid, new(big.Int).Sub(after.Balance, before.Balance))
	return res, nil
}
