package rotation

import (
	"context"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type hashKey struct{ of *sequence.Subblock }

// WithHash passes a subblock's hash on to Verify or Commit of a Machine that is not Drivable.
func WithHash(ctx context.Context, sub *sequence.Subblock, hash common.Hash) context.Context {
	return context.WithValue(ctx, hashKey{sub}, hash)
}

// HashOf returns the hash that WithHash was given for this very subblock, or else computes it.
func HashOf(ctx context.Context, sub *sequence.Subblock) common.Hash {
	if hash, ok := ctx.Value(hashKey{sub}).(common.Hash); ok && hash != (common.Hash{}) {
		return hash
	}
	return sub.Hash()
}
