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
	"flag"
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// A whole sequencing window takes minutes: -run 'ReplacesOldBlocks/path$' -args -deep-chain 45010
var deepChain = flag.Int("deep-chain", 200, "the blocks of a chain that goes back to its block 10")

// transferOn returns the attributes of a block with one transfer.
func (n *opNode) transferOn(parent *types.Header, recipient int) *engine.PayloadAttributes {
	attrs := n.attrs(parent, opTransfer(0, parent.Number.Uint64(), opRecipient(recipient)))
	attrs.NoTxPool = true
	return attrs
}

// startDeepChain returns a node that no longer has the state of its block 10.
func startDeepChain(t *testing.T, change func(*ethconfig.Config)) (n *opNode, old *types.Header) {
	n = startOpNode(t, opNodeOptions{dir: t.TempDir(), eth: change})
	for range *deepChain {
		n.accept(n.build(n.transferOn(n.head(), 1)))
	}
	old = n.eth.BlockChain().GetHeaderByNumber(10)
	require.False(t, n.eth.BlockChain().HasState(old.Root))
	return n, old
}

func TestSessionEngineReplacesOldBlocks(t *testing.T) {
	for name, change := range map[string]func(*ethconfig.Config){
		"path":          nil,
		"path, flushed": func(c *ethconfig.Config) { c.TrieDirtyCache = 0 },
		"hash":          func(c *ethconfig.Config) { c.StateScheme = rawdb.HashScheme },
	} {
		t.Run(name, func(t *testing.T) {
			n, old := startDeepChain(t, change)
			replaced := n.head()
			_, err := n.api.ForkchoiceUpdatedV3(t.Context(), engine.ForkchoiceStateV1{HeadBlockHash: old.Hash()}, n.transferOn(old, 2))
			require.NoError(t, err)
			n.accept(n.build(n.transferOn(old, 2)))
			require.Equal(t, old.Hash(), n.head().ParentHash)
			require.Nil(t, n.eth.BlockChain().GetHeaderByNumber(12))

			n.setHead(replaced.Hash()) // L1 may reorg the batch away
			n.accept(n.build(n.transferOn(replaced, 1)))

			n.setHead(old.Hash()) // as after a deep L1 reorg, where a session builds the next block
			require.True(t, n.eth.BlockChain().HasState(old.Root))
		})
	}
}

func TestSessionEngineWithoutHistory(t *testing.T) {
	n, old := startDeepChain(t, func(c *ethconfig.Config) { c.StateHistory, c.TrieDirtyCache = 8, 0 })
	head := n.head()
	_, err := n.api.ForkchoiceUpdatedV3(t.Context(), engine.ForkchoiceStateV1{HeadBlockHash: old.Hash()}, n.transferOn(old, 2))
	require.ErrorContains(t, err, fmt.Sprintf("cannot go back from block %d to 10", *deepChain))
	require.NotErrorAs(t, err, new(rpc.Error))
	require.Equal(t, head, n.head())
}

// A sequencing window is 3,600 L1 blocks, the sequencer drift 30 minutes, and the shortest block time a second.
func TestSessionEngineKeepsAWindowOfHistory(t *testing.T) {
	require.Greater(t, ethconfig.Defaults.StateHistory, uint64(3600*12+1800))
}
