package bundlegossip

import (
	"errors"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Pool is the part of bundlepool.Pool that a Sender wraps: what the RPC uses, and Submissions.
type Pool interface {
	Slot() sequence.Slot
	Check(*sequence.Bundle) (*bundlepool.Entry, error)
	AddMeasured(*sequence.Bundle, *fees.Measure) (common.Hash, error)
	Cancel(bundle common.Hash, signature []byte) error
	Get(common.Hash) (*bundlepool.Entry, bool)
	Status(common.Hash) (bundlepool.Status, error)
	Submissions(hashes ...common.Hash) (waiting []sequence.Submission, shared bool)
}

// Sender sends each bundle and each cancellation that it accepts to the other operators.
type Sender struct {
	Pool
	Log      log.Logger
	Unshared func() // called when a bundle could not be sent
	Others   interface {
		Broadcast(bundle []byte) error
		BroadcastSubmission(submission []byte) error
		BroadcastMeasure(measure []byte) error
		BroadcastCancel(cancel []byte) error
	}
}

// Add is AddMeasured without a measure.
func (p *Sender) Add(b *sequence.Bundle) (common.Hash, error) { return p.AddMeasured(b, nil) }

// AddMeasured accepts a bundle. It does not fail if the bundle cannot be sent to the others, because this
// operator can still execute it when it leads.
func (p *Sender) AddMeasured(b *sequence.Bundle, measure *fees.Measure) (common.Hash, error) {
	hash, err := p.Pool.AddMeasured(b, measure)
	if err != nil {
		return hash, err
	}
	if err := p.share(hash, b); err != nil {
		p.Unshared()
		p.Log.Warn("Bundle is not passed on to the other operators", "bundle", hash, "err", err)
	}
	return hash, nil
}

func (p *Sender) share(hash common.Hash, b *sequence.Bundle) error {
	waits, shared := p.Submissions(hash)
	switch {
	case !shared:
		return p.Others.Broadcast(b.Encode())
	case len(waits) == 0: // it is executed, which the others see
		return nil
	}
	var err error
	if e, ok := p.Get(hash); ok && e.Measure() != nil {
		if e.Measure().Sketch != nil {
			err = p.Others.BroadcastMeasure(encodeSketch(e))
		}
		err = errors.Join(err, p.Others.BroadcastMeasure(encodeMeasure(e)))
	}
	return errors.Join(err, p.Others.BroadcastSubmission(waits[0].Encode()))
}

// Cancel cancels a bundle. Operators that do not receive the cancellation may still execute the bundle.
func (p *Sender) Cancel(hash common.Hash, signature []byte) error {
	if s, err := p.Status(hash); err == nil && s.State == bundlepool.Cancelled {
		return nil // the others have received the first cancellation
	}
	if err := p.Pool.Cancel(hash, signature); err != nil {
		return err
	}
	if err := p.Others.BroadcastCancel(append(hash.Bytes(), signature...)); err != nil {
		p.Unshared()
		p.Log.Warn("Cancellation is not passed on to the other operators", "bundle", hash, "err", err)
	}
	return nil
}
