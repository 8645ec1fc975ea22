package engine

import (
	"context"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Forkchoice implements Engine.SetHead over an engine's forkchoiceUpdated, which would also move the safe and
// finalized labels back. It is exported for implementations of Engine.
type Forkchoice struct {
	Engine  Engine
	Update  func(ctx context.Context, head, safe, finalized common.Hash) error
	Labeled func(ctx context.Context, label eth.BlockLabel) (BlockInfo, error)
}

// SetHead moves the head first: that decides whether the engine's labels are still in its chain.
func (f Forkchoice) SetHead(ctx context.Context, head, safe, finalized common.Hash) error {
	var none common.Hash
	if err := f.Update(ctx, head, none, none); err != nil || safe == none && finalized == none {
		return err
	}
	if f.past(ctx, eth.Safe, safe) {
		safe = none
	}
	if f.past(ctx, eth.Finalized, finalized) {
		finalized = none
	}
	return f.Update(ctx, head, safe, finalized)
}

// past says whether a label is known to be at a later block of the chain than the given one. Clients report a
// missing label with errors of their own, so any error counts as that.
func (f Forkchoice) past(ctx context.Context, label eth.BlockLabel, hash common.Hash) bool {
	have, err := f.Labeled(ctx, label)
	if err != nil {
		return false
	}
	want, err := f.Engine.BlockByHash(ctx, hash)
	if err != nil || have.Number <= want.Number {
		return false
	}
	canonical, err := f.Engine.Block(ctx, have.Number)
	return err == nil && canonical.Hash == have.Hash
}

type finalityReader interface {
	Finalized(ctx context.Context) (BlockInfo, error)
}

// Finalized returns the block that an engine was last told is final. It fails with ErrNotFound if there is none, or
// if the engine has no method of this name.
func Finalized(ctx context.Context, e any) (BlockInfo, error) {
	if reader, ok := e.(finalityReader); ok {
		return reader.Finalized(ctx)
	}
	return BlockInfo{}, ErrNotFound
}
