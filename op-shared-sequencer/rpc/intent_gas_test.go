package rpc

import (
	"context"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// needing models calls that revert below some gas, and that are capped above another.
func needing(uses, least, most uint64, runs *int) tryGas {
	return func(_ context.Context, gas uint64) (trial, error) {
		*runs++
		res := &bundlepool.BundleResult{Items: []bundlepool.ItemResult{{GasUsed: uses}}}
		if gas < least {
			res.Failed = &bundlepool.Failure{ReturnData: []byte("too little")}
		} else if gas > most {
			res.Failed = &bundlepool.Failure{ReturnData: crypto.Keccak256([]byte("GasCapped()"))[:4]}
		}
		return trial{res, gas}, nil
	}
}

func TestProposedGasWorks(t *testing.T) {
	const uses = 100_000
	for least := uint64(uses); least <= intent.MaxGas; least += 20_000 {
		for _, most := range []uint64{2 * least, intent.MaxGas} {
			var runs int
			try := needing(uses, least, most, &runs)
			ample, err := try.working(t.Context())
			require.NoError(t, err)
			require.Nil(t, ample.Failed, "%d to %d", least, most)
			gas, err := try.lean(t.Context(), ample)
			require.NoError(t, err)
			require.GreaterOrEqual(t, gas, least)
			require.LessOrEqual(t, gas, min(2*least, most, intent.MaxGas))
			require.LessOrEqual(t, runs, 10)
		}
	}
}

func TestBusyNodeHidesNoRevert(t *testing.T) {
	var try tryGas = func(ctx context.Context, gas uint64) (trial, error) {
		if gas > firstGas {
			return trial{}, &Error{Code: CodeBusy}
		}
		return needing(1, intent.MaxGas, 0, new(int))(ctx, gas)
	}
	found, err := try.working(t.Context())
	require.NoError(t, err)
	require.Equal(t, "too little", string(found.Failed.ReturnData))
}
