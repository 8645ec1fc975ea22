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
	"context"
	"errors"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/stretchr/testify/require"
)

// include also checks that a probe meets the same limits.
func include(t testing.TB, s *miner.Session, tx *types.Transaction) error {
	t.Helper()
	from, err := types.Sender(types.LatestSignerForChainID(tx.ChainId()), tx)
	require.NoError(t, err)
	probed, err := s.Probe(context.Background(), []miner.ProbeCall{{From: from, To: tx.To(), Data: tx.Data(), Gas: tx.Gas()}}, common.Address{})
	require.NoError(t, err)
	res, err := s.Include(context.Background(), tx)
	require.NoError(t, err)
	require.Equal(t, errors.Unwrap(res.Err), errors.Unwrap(probed[0].Err))
	require.Equal(t, res.Err == nil, res.Receipt != nil)
	return res.Err
}

// Include applies each limit that an operator can set for its blocks. Execute, which also runs what other operators
// have chosen, applies none.
func TestSessionLimits(t *testing.T) {
	t.Parallel()
	tx := func(from int) *types.Transaction { return opTokenTx(from, 0, opRecipient(0), 3) }
	size := tx(0).RollupCostData().EstimatedDASize().Int64()
	da := func(tx, block int64) func(*miner.Miner) {
		return func(m *miner.Miner) { m.SetMaxDASize(big.NewInt(tx), big.NewInt(block)) }
	}
	for name, c := range map[string]struct {
		eth  func(*ethconfig.Config)
		set  func(*miner.Miner)
		fits int // transactions in a block; sizes differ a little
		want error
	}{
		"none":              {fits: 12},
		"data of one":       {set: da(size-20, 0), want: miner.ErrDASize},
		"data of a block":   {set: da(0, 6*size+20), fits: 6, want: miner.ErrDASize},
		"gas of a block":    {eth: func(c *ethconfig.Config) { c.Miner.EffectiveGasCeil = 400_000 }, fits: 9, want: core.ErrGasLimitReached},
		"less than one has": {eth: func(c *ethconfig.Config) { c.Miner.EffectiveGasCeil = 70_000 }, want: core.ErrGasLimitReached},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startOpNode(t, opNodeOptions{eth: c.eth})
			if c.set != nil {
				c.set(n.eth.Miner())
			}
			s := openHead(t, n)
			from := 0
			for ; from < 12; from++ {
				if err := include(t, s, tx(from)); err != nil {
					require.ErrorIs(t, err, c.want)
					break
				}
			}
			require.InDelta(t, c.fits, from, 1)
			if c.want == nil {
				return
			}
			// A follower runs the transaction. After that the block is beyond the limit.
			run(t, s, tx(from))
			require.ErrorIs(t, include(t, s, tx(from+1)), c.want)
			seal(t, s)
		})
	}
}

// Fill and Include share a limit, and a rollback makes room again.
func TestSessionLimitsBesideFills(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	tx := func(from int) *types.Transaction { return opTokenTx(from, 0, opRecipient(0), 3) }
	for i := range 10 {
		n.addTxs(tx(i))
	}
	size := tx(0).RollupCostData().EstimatedDASize().Int64()
	n.eth.Miner().SetMaxDASize(nil, big.NewInt(12*size+40))
	s := openHead(t, n)
	before, err := s.Savepoint()
	require.NoError(t, err)
	for from := 20; from < 23; from++ {
		require.NoError(t, include(t, s, tx(from)))
	}
	res, _, err := s.Fill(context.Background(), miner.FillOptions{})
	require.NoError(t, err)
	require.InDelta(t, 9, len(res), 1)
	require.ErrorIs(t, include(t, s, tx(23)), miner.ErrDASize)
	require.NoError(t, s.Rollback(before))
	require.NoError(t, include(t, s, tx(23)))
}
