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

	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"
)

// deployed is the config of op-deployer v0.10, which has Osaka at Karst's time.
func deployed(karst uint64) *params.ChainConfig {
	c := karstAt(karst)
	c.OsakaTime = &karst
	return c
}

// acceptOversized adds a block that Osaka would refuse (EIP-7934).
func (n *opNode) acceptOversized() {
	n.t.Helper()
	var txs []*types.Transaction
	for i := range 6 { // a zero byte costs 10 gas (EIP-7623), so 1.5 MB fit into EIP-7825's cap
		txs = append(txs, opCall(i, 0, opRecipient(i), 16_000_000, make([]byte, 1_500_000)))
	}
	attrs := n.attrs(n.head(), txs...)
	attrs.NoTxPool = true
	n.accept(n.build(attrs))
	require.Greater(n.t, n.eth.BlockChain().GetBlockByHash(n.head().Hash()).Size(), uint64(params.MaxBlockSize))
}

// EIP-7934 (block size) is not on Karst's list: a block above Osaka's 8 MiB is valid.
func TestKarstHasNoBlockSizeLimit(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]opNodeOptions{
		"no osakaTime":   {},
		"osakaTime":      {config: deployed(0)},
		"override.osaka": {eth: func(c *ethconfig.Config) { c.OverrideOsaka = new(uint64) }},
	} {
		t.Run(name, func(t *testing.T) { startOpNode(t, options).acceptOversized() })
	}
}

// A database in which an earlier release has stored osakaTime keeps its blocks, and loses the limit.
func TestKarstIgnoresStoredOsaka(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*ethconfig.Config){
		"with the genesis file": nil,
		"without":               func(c *ethconfig.Config) { c.Genesis = nil },
	} {
		t.Run(name, func(t *testing.T) {
			options := opNodeOptions{config: deployed(opGenesis + 4), dir: t.TempDir()}
			n := startOpNode(t, options)
			for range 3 {
				attrs := n.attrs(n.head())
				attrs.NoTxPool = true
				n.accept(n.build(attrs))
			}
			head := n.head().Hash()
			rawdb.WriteChainConfig(n.eth.ChainDb(), n.eth.BlockChain().Genesis().Hash(), options.config)
			require.NoError(t, n.stack.Close())

			options.eth = start
			n = startOpNode(t, options)
			require.Equal(t, head, n.head().Hash())
			n.acceptOversized()
		})
	}
}
