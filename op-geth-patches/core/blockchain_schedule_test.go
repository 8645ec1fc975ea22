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

package core

import (
	"math"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/consensus/beacon"
	"github.com/ethereum/go-ethereum/consensus/ethash"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/params"
)

// The chain has ten blocks, ten seconds apart. It restarts with its genesis, as with --op-network, and with another time.
func TestChangedForkTime(t *testing.T) {
	for name, tt := range map[string]struct {
		finalized, lagoon, head uint64
	}{
		"before the finalized block": {finalized: 8, lagoon: 50, head: 10},
		"at the finalized block":     {finalized: 5, lagoon: 50, head: 10},
		"after the finalized block":  {finalized: 4, lagoon: 50, head: 4},
		"called off":                 {finalized: 8, lagoon: math.MaxUint64, head: 10},
	} {
		t.Run(name, func(t *testing.T) {
			config := *params.OptimismTestConfig
			config.JovianTime, config.KarstTime, config.LagoonTime = nil, nil, new(uint64)
			*config.LagoonTime = 1000
			extra := []byte{0, 0, 0, 0, 250, 0, 0, 0, 6}
			genesis := &Genesis{Config: &config, BaseFee: big.NewInt(params.InitialBaseFee), ExtraData: extra}
			engine, db := beacon.New(ethash.NewFaker()), rawdb.NewMemoryDatabase()
			_, blocks, _ := GenerateChainWithGenesis(genesis, engine, 10, func(_ int, b *BlockGen) { b.SetExtra(extra) })
			options := DefaultConfig().WithArchive(true)
			chain, err := NewBlockChain(db, genesis, engine, options)
			require.NoError(t, err)
			_, err = chain.InsertChain(blocks)
			require.NoError(t, err)
			chain.SetFinalized(blocks[tt.finalized-1].Header())
			chain.Stop()

			options.Overrides = &ChainOverrides{OverrideOptimismInterop: &tt.lagoon}
			chain, err = NewBlockChain(db, genesis, engine, options)
			require.NoError(t, err)
			defer chain.Stop()
			require.Equal(t, tt.head, chain.CurrentBlock().Number.Uint64())
			require.Equal(t, tt.finalized, chain.CurrentFinalBlock().Number.Uint64())
			require.Equal(t, tt.lagoon == math.MaxUint64, chain.Config().LagoonTime == nil)
		})
	}
}
