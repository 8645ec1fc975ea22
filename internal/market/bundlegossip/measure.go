package bundlegossip

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// measured is a message of its own, which earlier releases drop.
type measured struct {
	Bundle  common.Hash
	Measure fees.Measure
}

func encodeMeasure(e *bundlepool.Entry) []byte {
	data, _ := rlp.EncodeToBytes(&measured{e.Hash, *e.Measure()}) // no number is negative
	return data
}

func (g Receiver) takeMeasure(data []byte) error {
	var m measured
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return fmt.Errorf("%w: a measure: %w", cometbft.ErrGarbage, err)
	}
	if err := m.Measure.Check(); err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
	}
	if !g.Pool.Measured(m.Bundle, &m.Measure) {
		return cometbft.ErrKnown
	}
	return nil
}

// measures returns those for a peer that connects. With its submissions they stay within what it takes in a second.
func measures(pool WaitingBundles) (out [][]byte) {
	for _, e := range pool.Pending(pool.Slot()) {
		if e.Measure() != nil && len(out) < welcomeBundles/4 {
			out = append(out, encodeMeasure(e))
		}
	}
	return out
}
