package builder

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
)

// Standing finds a bundle's transactions that are in agreed blocks already.
//
// Deprecated: set Task.Surviving.
type Standing func(ctx context.Context, bundle common.Hash) ([]Kept, error)
