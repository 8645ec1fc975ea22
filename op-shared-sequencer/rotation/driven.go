package rotation

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Proposed is a subblock with its hash, which takes 2 ms a megabyte to compute. A zero hash is not known yet.
type Proposed struct {
	Subblock *sequence.Subblock
	Hash     common.Hash
}

// Committed is an agreed subblock with all that is known of it.
type Committed struct {
	Proposed
	How Agreed // zero if one operator is alone
	// Agreement is stored with the slot that the subblock seals. It is nil for the other subblocks.
	Agreement []byte
}

// Terms are what the set has decided about the next subblocks.
type Terms struct {
	Chains []sequence.ChainID // nil: as before
	Params *protocol.Params   // nil: as before
	// Seal says that something waits which only a sealing subblock can carry. Otherwise other operators might seal every slot.
	Seal bool
}

// Driven is a Machine as rotations call it: whatever they know is an argument. Machine explains the calls.
type Driven interface {
	Next(ctx context.Context) error
	Due(ready []sequence.ChainID) time.Time
	Lead(ready []sequence.ChainID)
	Ready() []sequence.ChainID
	Agreed() []byte
	Propose(ctx context.Context, ready []sequence.ChainID) (*sequence.Subblock, error)
	Retrier
	// Close adds what the rules force into a subblock that only seals the open slot.
	Close(sub *sequence.Subblock)
	Verify(ctx context.Context, p Proposed) error
	Commit(ctx context.Context, c Committed) error
	// Follow is called before the first subblock, and after each Commit. Its errors are those of SetChains.
	Follow(t Terms) error
}

// Drivable is a Machine that needs no adapter.
type Drivable interface {
	// Driven returns nil unless outer is this very machine. One that embeds it may have replaced some calls.
	Driven(outer Machine) Driven
}

// Adapt returns what a rotation calls in order to drive a machine. Of the Terms, one that is not Drivable gets only the chains.
func Adapt(m Machine) Driven {
	if own, ok := m.(Drivable); ok {
		if d := own.Driven(m); d != nil {
			return d
		}
	}
	return adapter{m}
}

type adapter struct{ Machine }

func (a adapter) Retry(sub *sequence.Subblock) bool {
	r, ok := a.Machine.(Retrier)
	return !ok || r.Retry(sub)
}

func (a adapter) Verify(ctx context.Context, p Proposed) error {
	return a.Machine.Verify(WithHash(ctx, p.Subblock, p.Hash), p.Subblock)
}

func (a adapter) Commit(ctx context.Context, c Committed) error {
	if w, ok := a.Machine.(Witness); ok && c.How.Height > 0 {
		w.Witness(c.How)
	}
	return a.Machine.Commit(WithHash(ctx, c.Subblock, c.Hash), c.Subblock, c.Agreement)
}

func (adapter) Close(*sequence.Subblock) {}

func (a adapter) Follow(t Terms) error {
	if t.Chains == nil {
		return nil
	}
	return a.SetChains(t.Chains)
}
