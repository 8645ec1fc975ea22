package ethrpc

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"
)

// The margin is what op-geth makes of full blocks, but for rounding.
func TestMarginIsThatOfFullBlocks(t *testing.T) {
	chain := params.OptimismTestConfig
	for _, c := range []struct{ denominator, elasticity, least, baseFee uint64 }{
		{250, 6, 0, 200 * params.GWei}, {250, 2, 0, 1}, {50, 4, 0, params.GWei}, {8, 2, 0, 1000}, {250, 6, 5000, 100},
	} {
		extra := eip1559.EncodeJovianExtraData(c.denominator, c.elasticity, c.least)
		full := &types.Header{Number: big.NewInt(9), GasLimit: 60e6, GasUsed: 60e6, BlobGasUsed: new(uint64), BaseFee: new(big.Int).SetUint64(c.baseFee), Extra: extra}
		got := risen(full.BaseFee, extra)
		for range marginBlocks {
			full.BaseFee = eip1559.CalcBaseFee(chain, full, 0)
		}
		require.GreaterOrEqual(t, got.Uint64(), full.BaseFee.Uint64(), "%+v", c)
		require.LessOrEqual(t, got.Uint64(), full.BaseFee.Uint64()+2*marginBlocks, "%+v", c)
	}
}
