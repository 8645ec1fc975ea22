package driver

import (
	"context"
	"errors"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// errChainMoves says that the engine's chain is not the one that the published status describes.
var errChainMoves = errors.New("the chain is being reorganised")

// refOnChainOf reads a block without the event loop, which waits for L1, the beacon API and the DA server.
//
// The loop's part is to keep the chain from changing between the status and the read. But if the engine has the status's head
// both before and after the read, then the block is that head's ancestor, and the status is true of it.
func (s *Driver) refOnChainOf(ctx context.Context, status *eth.SyncStatus, number uint64) (eth.L2BlockRef, error) {
	l2 := s.SyncDeriver.L2
	head, covered := safestHeadFrom(status, number)
	if !covered { // the status says nothing about it
		return l2.L2BlockRefByNumber(ctx, number)
	}
	var refs [3]eth.L2BlockRef
	for i, n := range [...]uint64{head.Number, number, head.Number} {
		var err error
		refs[i], err = l2.L2BlockRefByNumber(ctx, n)
		if errors.Is(err, ethereum.NotFound) {
			return eth.L2BlockRef{}, errChainMoves
		}
		if err != nil {
			return eth.L2BlockRef{}, err
		}
	}
	if refs[0].Hash != head.Hash || refs[2].Hash != head.Hash {
		return eth.L2BlockRef{}, errChainMoves
	}
	return refs[1], nil
}

// safestHeadFrom returns the head with the strongest claim about a block. The others descend from it.
func safestHeadFrom(status *eth.SyncStatus, number uint64) (head eth.L2BlockRef, covered bool) {
	for _, head := range []eth.L2BlockRef{status.SafeL2, status.LocalSafeL2, status.UnsafeL2} {
		if head.Number >= number {
			return head, true
		}
	}
	return eth.L2BlockRef{}, false
}

func chainMoves(err error) bool { return errors.Is(err, errChainMoves) }
