// Package bundlegossip has the formats and rules by which operators pass on bundles, cancellations and envelopes.
package bundlegossip

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/intake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// WaitingBundles is the part of bundlepool.Pool that lists what a peer gets when it connects.
type WaitingBundles interface {
	Slot() sequence.Slot
	Pending(sequence.Slot) []*bundlepool.Entry
	Submissions(hashes ...common.Hash) (waiting []sequence.Submission, shared bool)
}

// ReceiverPool is the part of bundlepool.Pool that peers' messages reach.
type ReceiverPool interface {
	WaitingBundles
	Check(*sequence.Bundle) (*bundlepool.Entry, error)
	TakeMeasured(sequence.Submission, *fees.Measure) error
	AttachMeasure(bundle common.Hash, measure *fees.Measure) (had bool)
	Cancel(bundle common.Hash, signature []byte) error
	Withdrawn(bundle common.Hash) bool
}

// Receiver accepts what other operators send.
type Receiver struct {
	Pool     ReceiverPool
	MaxBytes int // of a bundle
	Refunds  refund.Policy
	Intake   *intake.Bundles
	Lane     *lane.Lane

	// received has the newest measures, as each is a message of its own and may be ahead of its submission. Attach makes it.
	received *lru.Cache[common.Hash, *fees.Measure]
	sketches *lru.Cache[common.Hash, []byte] // likewise, as each may be ahead of its measure
}

// messageOverhead is more than a message between operators adds to its bundle.
const messageOverhead = 1 << 10

// Attach has a rotation hand over what peers send, and ask for what a peer gets when it connects.
func (g Receiver) Attach(cfg *cometbft.Config) {
	g.received = lru.NewCache[common.Hash, *fees.Measure](maxReceived)
	g.sketches = lru.NewCache[common.Hash, []byte](maxReceived)
	cfg.OnBundle, cfg.OnSubmission, cfg.OnCancel, cfg.OnEnvelope = g.take, g.takeSubmission, g.cancel, g.takeEnvelope
	cfg.OnMeasure, cfg.Measures = g.takeMeasure, func() [][]byte { return measures(g.Pool) }
	cfg.Bundles = func() [][]byte { return waiting(g.Pool) }
	cfg.Submissions = func() [][]byte { return submissions(g.Pool) }
	// Every bundle that one operator accepts has to fit into a message to the others.
	cfg.Gossip.Bytes = max(g.MaxBytes, envelope.MaxEncoded) + messageOverhead
}

// takeEnvelope accepts an encrypted bundle.
func (g Receiver) takeEnvelope(data []byte) error {
	switch _, err := g.Lane.Add(data); {
	case err == nil || errors.Is(err, bundlepool.ErrEnvelope):
		return err
	case errors.Is(err, lane.ErrKnown):
		return cometbft.ErrKnown
	default:
		return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
	}
}

// take accepts a bundle. Its errors are those of the rotation, which judges the peer by them.
func (g Receiver) take(data []byte) error { return g.takeAt(0, data) }

// takeSubmission is take from protocol version 2 on.
func (g Receiver) takeSubmission(data []byte) error {
	height, bundle, err := sequence.SplitSubmission(data)
	if err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrGarbage, err)
	}
	return g.takeAt(height, bundle)
}

func (g Receiver) takeAt(height uint64, data []byte) error {
	if len(data) > g.MaxBytes {
		return fmt.Errorf("%w: a bundle of %d bytes, at most %d are taken here", cometbft.ErrNotNow, len(data), g.MaxBytes)
	}
	b, err := sequence.DecodeBundle(data)
	if err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrGarbage, err)
	}
	// Not passed on either: operators of a version without refunds disconnect from who sends them one.
	if _, err := g.Refunds.Rebate(b.Terms); err != nil {
		return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
	}
	err = g.submit(sequence.Submission{Height: height, Bundle: b})
	if errors.Is(err, bundlepool.ErrNoNews) {
		return cometbft.ErrKnown
	}
	if err == nil {
		g.Intake.Gossiped(b, g.Pool.Check)
		return nil
	}
	if alwaysInvalid(err) {
		return err
	}
	return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
}

// cancel accepts a cancellation: the bundle's hash [32] and the signature [65].
func (g Receiver) cancel(data []byte) error {
	if len(data) != common.HashLength+crypto.SignatureLength {
		return fmt.Errorf("%w: a cancellation of %d bytes", cometbft.ErrGarbage, len(data))
	}
	hash := common.Hash(data[:common.HashLength])
	if g.Pool.Withdrawn(hash) {
		return cometbft.ErrKnown
	}
	err := g.Pool.Cancel(hash, data[common.HashLength:])
	if err == nil || errors.Is(err, bundlepool.ErrNotSender) {
		return err
	}
	return fmt.Errorf("%w: %w", cometbft.ErrNotNow, err)
}

// alwaysInvalid says whether an error of the pool means that a bundle is invalid at every operator and at
// any time. Operators have different limits, and may have different clocks, chains and newest blocks.
func alwaysInvalid(err error) bool {
	invalid, ok := errors.AsType[*bundlepool.InvalidError](err)
	if !ok {
		return false
	}
	for _, may := range []error{
		bundlepool.ErrExpired, bundlepool.ErrTooFarAhead, bundlepool.ErrUnknownChain,
		bundlepool.ErrTooManyItems, bundlepool.ErrTooLarge, bundlepool.ErrGas, bundlepool.ErrNonceUsed,
		bundlepool.ErrFollows, bundlepool.ErrSandwich, bundlepool.ErrVersion, bundlepool.ErrUndone,
	} {
		if errors.Is(invalid.Kind, may) {
			return false
		}
	}
	return true
}

// Limits on the waiting bundles that are sent to a peer when it connects.
const (
	welcomeBundles = 1024
	welcomeBytes   = 4 << 20
)

// waiting returns the pool's bundles for a peer that connects, which may have missed them.
func waiting(pool WaitingBundles) [][]byte {
	if _, shared := pool.Submissions(); shared {
		return nil
	}
	var out [][]byte
	size := 0
	for _, e := range pool.Pending(pool.Slot()) {
		if size += e.Size; len(out) == welcomeBundles || size > welcomeBytes {
			break
		}
		out = append(out, e.Bundle.Encode())
	}
	return out
}

// submissions is waiting from protocol version 2 on.
func submissions(pool WaitingBundles) (out [][]byte) {
	all, _ := pool.Submissions()
	size := 0
	for _, s := range all[:min(len(all), welcomeBundles)] {
		data := s.Encode()
		size += len(data)
		if size > welcomeBytes {
			break
		}
		out = append(out, data)
	}
	return out
}
