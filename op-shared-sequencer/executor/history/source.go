package history

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Client is what a history reads of an execution client.
type Client interface {
	Head(ctx context.Context) (engine.BlockInfo, error)
	Block(ctx context.Context, number uint64) (engine.BlockInfo, error)
	Receipts(ctx context.Context, hash common.Hash) (types.Receipts, error)
}

// Follow is Sync up to the present head of a client, which it returns. The client's chain may grow meanwhile.
func (h *History) Follow(ctx context.Context, id sequence.ChainID, client Client) (eth.BlockRef, error) {
	head, err := client.Head(ctx)
	if err != nil {
		return eth.BlockRef{}, err
	}
	if s, _ := h.Head(id); s.Hash == head.Hash && h.Complete(id) {
		return s, nil
	}
	return refOf(head), h.Sync(ctx, id, upTo{client, refOf(head)})
}

// upTo is a client's chain up to a block.
type upTo struct {
	Client
	head eth.BlockRef
}

var _ executor.Source = upTo{}

func (s upTo) Head(context.Context) (eth.BlockRef, error) { return s.head, nil }

func (s upTo) Block(ctx context.Context, number uint64) (eth.BlockRef, error) {
	b, err := s.Client.Block(ctx, number)
	if err == nil && number == s.head.Number && b.Hash != s.head.Hash {
		err = fmt.Errorf("a reorg has replaced the head %s", s.head) // Sync would never reach it
	}
	return refOf(b), err
}

func refOf(b engine.BlockInfo) eth.BlockRef {
	return eth.BlockRef{Hash: b.Hash, Number: b.Number, ParentHash: b.ParentHash, Time: b.Time}
}
