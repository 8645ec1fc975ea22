package fees

import (
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Prices are those of one block.
type Prices struct {
	BaseFee *big.Int
	l1      []byte // the input of its first deposit
}

// PricesOf reads those of an open block.
func PricesOf(s engine.Session) Prices {
	p, info := Prices{BaseFee: s.Header().BaseFee}, new(types.Transaction)
	if forced := s.Forced(); len(forced) > 0 && info.UnmarshalBinary(forced[0].Raw) == nil {
		p.l1 = info.Data()
	}
	return p
}

// Rollup returns the L1 fee and the operator fee of a transaction. It is 0 before Jovian, which every chain with interop has.
func (p Prices) Rollup(data types.RollupCostData, gas uint64) *big.Int {
	if len(p.l1) < types.JovianL1AttributesLen {
		return new(big.Int)
	}
	field := func(from, to int) *big.Int { return new(big.Int).SetBytes(p.l1[from:to]) }
	baseScalar, blobScalar, baseFee, blobFee := field(4, 8), field(8, 12), field(36, 68), field(68, 100)
	operatorScalar, operatorConstant := field(164, 168), field(168, 176)
	wei, _ := types.NewL1CostFuncFjord(baseFee, blobFee, baseScalar, blobScalar)(data)
	return wei.Add(wei, For(100, For(gas, operatorScalar))).Add(wei, operatorConstant)
}
