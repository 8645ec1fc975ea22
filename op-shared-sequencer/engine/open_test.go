package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func TestOpen(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		require.Equal(t, r.chain.ID, r.e.Chain())
		forced := [][]byte{
			enginetest.Deposit(1, enginetest.Log, 5, []byte("hello")),
			enginetest.Deposit(2, enginetest.Fail, 7, []byte("no")),
		}
		s := r.open(forced...)
		require.Equal(t, engine.Header{
			Number: 1, Time: enginetest.GenesisTime + 1, GasLimit: enginetest.GasLimit, BaseFee: s.Header().BaseFee, Extra: s.Header().Extra,
		}, s.Header())
		require.Positive(t, s.Header().BaseFee.Sign())

		res := s.Forced()
		require.Len(t, res, 3)
		require.Equal(t, enginetest.L1Info(0), res[0].Raw)
		for i, raw := range forced {
			require.Equal(t, raw, res[i+1].Raw)
			require.Equal(t, enginetest.Decode(t, raw).Hash(), res[i+1].Hash)
			require.True(t, res[i+1].Included())
		}
		require.True(t, res[1].Succeeded())
		require.Len(t, res[1].Logs, 1)
		require.Equal(t, []byte("hello"), res[1].Logs[0].Data)
		require.False(t, res[2].Succeeded(), "a failed deposit is in the block")
		require.EqualValues(t, 3, r.result(s).Transactions)
	})
}

func TestOpenRefused(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		ctx, head := ctxFor(t), r.head()
		_, err := r.e.Open(ctx, eth.BlockID{Hash: common.Hash{9}, Number: 0}, r.chain.Attributes(head))
		require.ErrorIs(t, err, engine.ErrUnknownParent)
		_, err = r.e.Open(ctx, head.ID(), nil)
		require.ErrorIs(t, err, engine.ErrInvalidAttributes)

		for name, spoil := range map[string]func(a *eth.PayloadAttributes){
			"no gas limit":         func(a *eth.PayloadAttributes) { a.GasLimit = nil },
			"no withdrawals":       func(a *eth.PayloadAttributes) { a.Withdrawals = nil },
			"no beacon root":       func(a *eth.PayloadAttributes) { a.ParentBeaconBlockRoot = nil },
			"no EIP-1559 params":   func(a *eth.PayloadAttributes) { a.EIP1559Params = nil },
			"half EIP-1559 params": func(a *eth.PayloadAttributes) { a.EIP1559Params = &eth.Bytes8{0, 0, 0, 0, 0, 0, 0, 1} },
			"no min base fee":      func(a *eth.PayloadAttributes) { a.MinBaseFee = nil },
			"time of the parent":   func(a *eth.PayloadAttributes) { a.Timestamp = eth.Uint64Quantity(head.Time) },
			"garbage transaction":  func(a *eth.PayloadAttributes) { a.Transactions = append(a.Transactions, eth.Data{1, 2, 3}) },
			"wrong nonce": func(a *eth.PayloadAttributes) {
				a.Transactions = append(a.Transactions, r.chain.Transfer(0, 5, to(1)))
			},
		} {
			r.step(name, func(t *testing.T) {
				a := r.chain.Attributes(head)
				spoil(a)
				_, err := r.e.Open(ctx, head.ID(), a)
				require.ErrorIs(t, err, engine.ErrInvalidAttributes)
			})
		}
		r.step("the engine still builds blocks", func(*testing.T) { r.seal(r.open()) })
	})
}

// A state is gone once 128 blocks were stored on top of it.
func TestOpenOnLostState(t *testing.T) {
	t.Parallel()
	eachOf(t, testflags.Cases(fronts), func(t *testing.T, r *rig) {
		if r.process {
			differs(t, "Old states")
			return
		}
		genesis := r.head()
		for range 130 {
			r.seal(r.open())
		}
		_, err := r.e.Open(ctxFor(t), genesis.ID(), r.chain.Attributes(genesis))
		require.ErrorIs(t, err, engine.ErrParentState)
	})
}
