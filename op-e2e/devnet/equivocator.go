package devnet

import (
	"sync/atomic"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Equivocator makes one operator in this process sign two subblocks for one height and round. While Lying is set, every
// second proposal of the operator is signed for its turn before. The others reject it, and keep the evidence. It needs
// protocol version 2.
type Equivocator struct {
	Operator int
	Lying    atomic.Bool
}

// Options is for Config.OperatorOptions.
func (e *Equivocator) Options(operator int, o *service.Options) {
	if operator != e.Operator {
		return
	}
	adjust := o.Consensus
	o.Consensus = func(cfg *cometbft.Config) {
		if adjust != nil {
			adjust(cfg)
		}
		cfg.Intercept(e.interceptor(cfg))
	}
}

func (e *Equivocator) interceptor(cfg *cometbft.Config) func(uint64, [][]byte) [][]byte {
	var before *operators.SignedSubblock
	return func(_ uint64, txs [][]byte) [][]byte {
		if len(txs) == 0 {
			return txs
		}
		signed, err := operators.DecodeSignedSubblock(txs[0], operators.DefaultLimits)
		if err != nil || before == nil || !e.Lying.Load() {
			before = signed
			return txs
		}
		second, err := operators.SignRound(cfg.Genesis.ID(), before.Height, before.Round, signed.Subblock, cfg.OperatorKey)
		if err != nil {
			return txs
		}
		before = nil
		return [][]byte{second.Encode()}
	}
}
