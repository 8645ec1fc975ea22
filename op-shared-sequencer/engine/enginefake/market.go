package enginefake

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Policy is what a chain's owner and its batcher set. Zero values set nothing.
type Policy struct {
	DA     uint64 // of a block
	MinTip int64
	// OperatorFee is in wei per gas. Results report it, and no balance changes by it.
	OperatorFee uint64
}

// SetPolicy takes effect at once.
func (e *Engine) SetPolicy(p Policy) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.policy = p
}

// allowed compares a transaction with the operator's limits.
func (s *session) allowed(raw []byte) error {
	if most := s.e.maxSize; most != 0 && len(raw) > most {
		return fmt.Errorf("DA size limit reached: transaction has %d bytes, at most %d are taken", len(raw), most)
	}
	if s.e.policy.DA == 0 {
		return nil
	}
	da := s.b.bid(raw).DA
	for _, tx := range s.b.txs {
		da += s.b.bid(tx).DA
	}
	if da > s.e.policy.DA {
		return fmt.Errorf("DA size limit reached: block would have %d bytes, at most %d are taken", da, s.e.policy.DA)
	}
	return nil
}

func (b *building) bid(raw []byte) engine.Bid {
	tx, err := b.shared.decode(raw)
	if err != nil || tx.IsDepositTx() {
		return engine.Bid{Tip: new(big.Int)}
	}
	return engine.Bid{Gas: tx.Gas(), DA: tx.RollupCostData().EstimatedDASize().Uint64(), Tip: tipOf(tx)}
}

func tipOf(tx *types.Transaction) *big.Int {
	if tip, err := tx.EffectiveGasTip(big.NewInt(BaseFee)); err == nil {
		return tip
	}
	return new(big.Int)
}

// Market implements engine.MarketReader. It calls no hook.
func (s *session) Market(_ context.Context, opts engine.FillOptions) (*engine.Market, error) {
	s.e.mu.Lock()
	defer s.e.mu.Unlock()
	m := &engine.Market{Gas: s.b.header().GasLimit, DA: cmp.Or(s.e.policy.DA, math.MaxUint64), TxDA: math.MaxUint64, MinTip: big.NewInt(s.e.policy.MinTip)}
	for i, raw := range s.b.txs {
		bid := s.b.bid(raw)
		bid.Gas = s.b.receipts[i].GasUsed
		m.Included = append(m.Included, bid)
	}
	opts.Reject = nil
	s.e.pool.offer(s.b, opts, m.MinTip, func(raw []byte) bool {
		m.Waiting = append(m.Waiting, s.b.bid(raw))
		return true
	})
	return m, nil
}
