// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package catalyst

import (
	"testing"

	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/txpool/legacypool"
	"github.com/ethereum/go-ethereum/event"
	"github.com/stretchr/testify/require"
)

// lateSubscriber holds back a pool's goroutine, as a busy machine can.
type lateSubscriber struct {
	*core.BlockChain
	resume chan struct{}
}

func (c lateSubscriber) SubscribeChainHeadEvent(heads chan<- core.ChainHeadEvent) event.Subscription {
	<-c.resume
	return c.BlockChain.SubscribeChainHeadEvent(heads)
}

func TestPoolFollowsBlockDuringItsStart(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	chain := lateSubscriber{n.eth.BlockChain(), make(chan struct{})}
	pool, err := txpool.New(1, chain, []txpool.SubPool{legacypool.New(legacypool.DefaultConfig, chain)}, nil)
	require.NoError(t, err)

	sealed := seal(t, openHead(t, n))
	require.NoError(t, sealed.Insert())
	n.setHead(sealed.Block.Hash())
	close(chain.resume)
	defer pool.Close()
	require.NoError(t, pool.Sync())
	require.True(t, pool.AtHead(sealed.Block.Hash()))
}
