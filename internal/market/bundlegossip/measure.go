package bundlegossip

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxReceived is how many measures a Receiver remembers.
const maxReceived = 4096

// measured is a message of its own, which earlier releases drop.
type measured struct {
	Bundle  common.Hash
	Measure fees.Measure
}

func encodeMeasure(e *bundlepool.Entry) []byte {
	data, _ := rlp.EncodeToBytes(&measured{e.Hash, *e.Measure()}) // no number is negative
	return data
}

func encodeSketch(e *bundlepool.Entry) []byte {
	return slices.Concat([]byte{gossip.SketchFormat}, e.Hash[:], e.Measure().Sketch)
}

// takeSketch accepts the format [1], a bundle's hash [32] and its sketch, which a leader decodes only when it follows it.
func (g Receiver) takeSketch(data []byte) error {
	const header = 1 + common.HashLength
	if size := len(data) - header; size <= 0 || size > fees.MaxSketchBytes {
		return fmt.Errorf("%w: a sketch of %d bytes, expected 1 to %d", cometbft.ErrNotNow, size, fees.MaxSketchBytes)
	}
	bundle, sketch := common.Hash(data[1:header]), slices.Clone(data[header:])
	if g.sketches.Contains(bundle) {
		return cometbft.ErrKnown
	}
	g.sketches.Add(bundle, sketch)
	if measure, ok := g.received.Peek(bundle); ok { // it was faster, by way of a node that drops sketches
		measure = measure.WithSketch(sketch)
		g.received.Add(bundle, measure)
		g.Pool.AttachMeasure(bundle, measure)
	}
	return nil
}

// takeMeasure accepts a measure, or its sketch.
func (g Receiver) takeMeasure(data []byte) error {
	if gossip.KindOfMeasure(data) == gossip.Sketch {
		return g.takeSketch(data)
	}
	var m measured
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return fmt.Errorf("%w: a measure: %w", cometbft.ErrGarbage, err)
	}
	if err := m.Measure.Check(); err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
	}
	if g.received.Contains(m.Bundle) {
		return cometbft.ErrKnown
	}
	m.Measure.Sketch, _ = g.sketches.Peek(m.Bundle)
	g.received.Add(m.Bundle, &m.Measure) // before the pool is asked, so that a concurrent submit cannot miss it
	if had := g.Pool.AttachMeasure(m.Bundle, &m.Measure); had {
		return cometbft.ErrKnown
	}
	return nil
}

// submit gives the pool a submission, with its measure if that has come.
func (g Receiver) submit(s sequence.Submission) error {
	if !bundlepool.IsWalletTx(s.Bundle) {
		return g.Pool.TakeMeasured(s, nil)
	}
	hash := s.Bundle.Hash()
	ahead, _ := g.received.Peek(hash)
	err := g.Pool.TakeMeasured(s, ahead)
	// The measure may have come while the pool checked the bundle. Or a sender was faster than the submission, and had none.
	if measure, ok := g.received.Peek(hash); ok {
		g.Pool.AttachMeasure(hash, measure)
	}
	return err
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
