package engine

import (
	"context"
	"errors"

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
	safe, err := f.unlessPast(ctx, eth.Safe, safe)
	if err != nil {
		return err
	}
	finalized, err = f.unlessPast(ctx, eth.Finalized, finalized)
	if err != nil {
		return err
	}
	return f.Update(ctx, head, safe, finalized)
}

// unlessPast returns the hash, or zero if the label is at a later block of the chain already.
func (f Forkchoice) unlessPast(ctx context.Context, label eth.BlockLabel, hash common.Hash) (common.Hash, error) {
	if hash == (common.Hash{}) {
		return hash, nil
	}
	past, err := f.past(ctx, label, hash)
	switch {
	case past:
		return common.Hash{}, nil
	case errors.Is(err, ErrNotFound):
		return hash, nil
	}
	return hash, err
}

func (f Forkchoice) past(ctx context.Context, label eth.BlockLabel, hash common.Hash) (bool, error) {
	have, err := f.Labeled(ctx, label)
	if err != nil {
		return false, err
	}
	want, err := f.Engine.BlockByHash(ctx, hash)
	if err != nil || have.Number <= want.Number {
		return false, err
	}
	canonical, err := f.Engine.Block(ctx, have.Number)
	return err == nil && canonical.Hash == have.Hash, err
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
