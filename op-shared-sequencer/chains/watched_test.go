package chains

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
)

// echoEngine has the optional methods, which answer with their arguments.
type echoEngine struct{ engine.Engine }

type echoSession struct{ engine.Session }

func (echoEngine) Open(context.Context, eth.BlockID, *eth.PayloadAttributes) (engine.Session, error) {
	return echoSession{}, nil
}

func (echoEngine) Storage(_ context.Context, _ common.Address, keys []common.Hash) ([]common.Hash, error) {
	return keys, nil
}

func (echoSession) Probe(ctx context.Context, call engine.Call) (engine.Probed, error) {
	return engine.Probed{Input: call.Data, Stopped: engine.IsTraced(ctx) && engine.IsLate(ctx)}, nil
}

func (echoSession) IncludeAll(_ context.Context, b atonce.Batch) (atonce.Outcome[engine.TxResult], error) {
	return atonce.Outcome[engine.TxResult]{Before: uint64(len(b.Txs))}, nil
}

// Slots and simulations use a chain's Engine. The compiler does not notice if a wrapper on the way to op-geth hides an
// optional method.
func TestOptionalMethods(t *testing.T) {
	ctx := Awaited(t.Context())
	dialed := engine.Connect(901, func(context.Context, func(error)) (engine.Engine, error) {
		return echoEngine{enginefake.New(901, 0)}, nil
	}, func(error) {})
	require.NoError(t, dialed.Await(ctx))
	judged := second.New(dialed, second.Config{
		Mode: second.Warn, Clock: clock.SystemClock, Log: log.NewLogger(log.DiscardHandler()), Trouble: func(string) {},
		Dial: func(ctx context.Context, _ func(error)) (second.Client, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	})
	defer judged.Close()
	c := New(901, Config{Engine: judged, Rollup: &rollup.Config{BlockTime: 60}}, &Env{Clock: clock.SystemClock})

	keys := []common.Hash{{1}}
	values, err := engine.Storage(ctx, c.Engine, common.Address{}, keys)
	require.NoError(t, err)
	require.Equal(t, keys, values)

	s, err := c.Engine.Open(ctx, eth.BlockID{}, &eth.PayloadAttributes{})
	require.NoError(t, err)
	p, err := engine.Probe(engine.Hurried(engine.Traced(ctx), func() bool { return true }), s, engine.Call{Data: []byte{1}})
	require.NoError(t, err)
	require.Equal(t, engine.Probed{Input: []byte{1}, Stopped: true}, p)

	ran, err := atonce.IncludeAll(ctx, s, atonce.Batch{Txs: make([]atonce.Tx, 3)})
	require.NoError(t, err)
	require.EqualValues(t, 3, ran.Before)
}
