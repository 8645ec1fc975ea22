package engine

import (
	"context"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SealChecker is a Session that can check a block for less than it costs to build one.
type SealChecker interface {
	// SealAs is Seal, and has the same result whatever a leader has stated. It is quicker if that is true.
	SealAs(ctx context.Context, stated sequence.Seal) (*eth.ExecutionPayloadEnvelope, error)
}

// SealAs calls that method of a session, or else Seal.
func SealAs(ctx context.Context, s Session, stated sequence.Seal) (*eth.ExecutionPayloadEnvelope, error) {
	if c, ok := s.(SealChecker); ok && stated.HasRoots() {
		return c.SealAs(ctx, stated)
	}
	return s.Seal(ctx)
}
