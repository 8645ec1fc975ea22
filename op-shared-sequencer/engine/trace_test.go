package engine_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// A result says why the EVM ended a transaction, and on request which calls it made.
func TestTrace(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		s, ctx := r.open(), ctxFor(t)
		create := func(user int, code []byte) []byte {
			raw, err := r.chain.Tx(user, &types.DynamicFeeTx{Gas: 1_000_000, Data: code}).MarshalBinary()
			require.NoError(t, err)
			return raw
		}
		read := func(res engine.TxResult, err error) (f client.Frame) {
			require.NoError(t, err)
			require.NoError(t, res.Err)
			require.NoError(t, json.Unmarshal(res.Trace, &f))
			return f
		}
		call := func(to common.Address) []byte { // pop(call(gas, to, 0, 0, 2048, 0, 0))
			return []byte{0x5f, 0x5f, 0x61, 8, 0, 0x5f, 0x5f, 0x61, to[18], to[19], 0x5a, 0xf1, 0x50}
		}

		f := read(s.Include(engine.Traced(ctx), create(0, slices.Concat(call(enginetest.Fail), call(enginetest.Echo)))))
		require.Equal(t, "CREATE", f.Type)
		require.Len(t, f.Calls, 2)
		require.Equal(t, enginetest.Fail, f.Calls[0].To)
		require.Equal(t, "execution reverted", f.Calls[0].Error)
		require.Empty(t, f.Calls[1].Error)
		require.True(t, f.Calls[1].Truncated)
		require.Len(t, f.Calls[1].Output, 1024)

		endless := slices.Concat([]byte{0x5b}, call(enginetest.Echo), []byte{0x5f, 0x56})
		res, err := s.Refund(engine.Traced(ctx), create(1, endless), 1, false)
		f = read(res, err)
		require.Equal(t, "out of gas", res.Halt)
		require.Equal(t, "out of gas", f.Error)
		require.Len(t, f.Calls, 255)
		require.Positive(t, f.Omitted)
		require.Equal(t, hexutil.Bytes{0, 0, 0, 0}, f.Calls[254].Input)

		res, err = s.Include(ctx, r.chain.Call(2, 0, enginetest.Fail, nil, 100_000))
		require.NoError(t, err)
		require.Empty(t, res.Halt, "it reverted")
		require.Nil(t, res.Trace)
		r.seal(s)
	})
}
