package builder

import (
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

func TestWhyReverted(t *testing.T) {
	t.Parallel()
	raw, err := types.NewTx(&types.DynamicFeeTx{Gas: 64_000}).MarshalBinary()
	require.NoError(t, err)
	const inner = "probably out of gas in an inner call: it used 63000 of 64000, and gave no reason"
	for _, c := range []struct {
		result engine.TxResult
		want   string
	}{
		{engine.TxResult{GasUsed: 64_000, Halt: "out of gas"}, "out of gas: its limit is 64000"},
		{engine.TxResult{GasUsed: 64_000, Halt: "invalid opcode: INVALID"}, "invalid opcode: INVALID"},
		{engine.TxResult{GasUsed: 63_000}, inner},
		{engine.TxResult{GasUsed: 3_000, GasRefund: new(uint64(60_000))}, inner},
		{engine.TxResult{GasUsed: 63_000, ReturnData: []byte{1, 2, 3, 4}}, "error 0x01020304"},
		{engine.TxResult{GasUsed: 30_000}, "no reason given"},
	} {
		c.result.Raw = raw
		require.Equal(t, c.want, whyReverted(&c.result))
	}
}
