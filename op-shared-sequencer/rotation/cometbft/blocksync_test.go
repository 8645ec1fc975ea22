package cometbft

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// The reactor peeks at a block, verifies it, and pops it.
func TestPeerLeavesDuringBlockSync(t *testing.T) {
	t.Parallel()
	requests := make(chan blocksync.BlockRequest, 16)
	pool := blocksync.NewBlockPool(1, requests, nil, time.Hour)
	require.NoError(t, pool.Start())
	defer func() { require.NoError(t, pool.Stop()) }()
	pool.SetPeerRange("peer", 1, 1)
	asked := <-requests
	require.NoError(t, pool.AddBlock(asked.PeerID, &types.Block{Header: types.Header{Height: asked.Height}}, nil, 1))
	peeked := func() bool {
		first, _, _ := pool.PeekTwoBlocks()
		return first != nil
	}
	require.True(t, peeked())

	pool.RemovePeer("peer")
	wait.Until(t, func() bool { return !peeked() })
	pool.PopRequest()
	height, pending, _ := pool.GetStatus()
	require.EqualValues(t, 2, height)
	require.Zero(t, pending)
}

// The pool takes a peer that has connected again for a new one, of which it has asked nothing.
func TestPeerAnswersAfterItHasReturned(t *testing.T) {
	t.Parallel()
	pool := blocksync.NewBlockPool(1, make(chan blocksync.BlockRequest), nil, time.Hour) // unread, so the request stays that peer's
	require.NoError(t, pool.Start())
	defer func() { require.NoError(t, pool.Stop()) }()
	pool.SetPeerRange("peer", 1, 1)
	wait.Until(t, func() bool { return pool.HasPendingRequestFrom("peer") })
	pool.RemovePeer("peer")
	pool.SetPeerRange("peer", 1, 1)
	require.NoError(t, pool.AddBlock("peer", &types.Block{Header: types.Header{Height: 1}}, nil, 1))
}

// Two peers answer for a height, and the first one leaves before its block is used.
func TestPeerTakesItsBlockAlong(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		requests := make(chan blocksync.BlockRequest, 10)
		pool := blocksync.NewBlockPool(1, requests, nil, time.Minute)
		pool.SetPeerRange("leaves", 1, 1)
		pool.SetPeerRange("stays", 1, 1)
		require.NoError(t, pool.Start())
		defer func() {
			require.NoError(t, pool.Stop())
			time.Sleep(time.Second) // its goroutines notice that
		}()
		<-requests
		<-requests
		block := &types.Block{Header: types.Header{Height: 1}}
		require.NoError(t, pool.AddBlock("leaves", block, nil, 1))
		require.NoError(t, pool.AddBlock("stays", block, nil, 1))
		pool.RemovePeer("leaves")
		synctest.Wait()
		require.Len(t, requests, 1)
		require.NoError(t, pool.AddBlock((<-requests).PeerID, block, nil, 1))
		first, _, _ := pool.PeekTwoBlocks()
		require.Same(t, block, first)
	})
}
