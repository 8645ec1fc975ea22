package engine_test

import (
	"math"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

func TestMarket(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx := ctxFor(t)
		tx := func(from int, nonce uint64, tip int64) []byte {
			raw, err := r.chain.Tx(from, &types.DynamicFeeTx{
				Nonce: nonce, To: new(to(0)), Gas: 50_000, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(params.GWei),
			}).MarshalBinary()
			require.NoError(t, err)
			return raw
		}
		bid := func(gas uint64, tip int64) engine.Bid { return engine.Bid{Gas: gas, DA: 100, Tip: big.NewInt(tip)} }
		r.addToPool(tx(0, 0, 200), tx(0, 1, 400), tx(1, 0, 300), tx(2, 0, 500))
		s := r.open()
		read := func() *engine.Market {
			m, err := engine.ReadMarket(ctx, s, engine.FillOptions{Skip: []common.Hash{enginetest.Decode(t, tx(2, 0, 500)).Hash()}})
			require.NoError(t, err)
			return m
		}
		wait.Until(t, func() bool { return len(read().Waiting) == 3 })
		m := read()
		require.Equal(t, []engine.Bid{bid(50_000, 300), bid(50_000, 200), bid(50_000, 200)}, m.Waiting, "a later nonce bids no more than an earlier one")
		require.Equal(t, []uint64{enginetest.GasLimit, enginetest.GasLimit / 10, math.MaxUint64}, []uint64{m.Gas, m.DA, m.TxDA}, "the DA footprint is 10 gas a byte")

		before := r.account(s, r.chain.Accounts[0].Addr).Balance
		res, err := s.Include(ctx, tx(0, 0, 7))
		require.NoError(t, err)
		paid, err := fees.Ran(r.chain.ID, fees.Own, &res, s.Header().BaseFee)
		require.NoError(t, err)
		require.Positive(t, res.RollupFee.Sign())
		require.Equal(t, before.Sub(before, r.account(s, r.chain.Accounts[0].Addr).Balance).String(), paid.Total.String())

		require.NoError(t, engine.Throttle(ctx, r.e, 150, 2000, time.Hour))
		m = read()
		require.Equal(t, []uint64{2000, 150}, []uint64{m.DA, m.TxDA})
		require.Zero(t, m.Included[0].DA)
		require.Equal(t, []engine.Bid{bid(params.TxGas, 7)}, m.Included[1:])
		require.Equal(t, []engine.Bid{bid(50_000, 400), bid(50_000, 300)}, m.Waiting, "another transaction has used a nonce")
	})
}
