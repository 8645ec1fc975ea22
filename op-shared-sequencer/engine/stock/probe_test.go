package stock

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// A probe reads cold state as a signed transaction does, also if its sender has no ether, or has code.
func TestColdProbes(t *testing.T) {
	t.Parallel()
	b := newColdBench(t, "debug_traceCall")
	s := b.run(nil)
	var last engine.Probed
	probe := func(from, to common.Address) int {
		return b.trips(func(ctx context.Context) (_ []engine.TxResult, err error) {
			last, err = engine.Probe(engine.Traced(ctx), s, engine.Call{From: from, To: to, Gas: params.MaxTxGas})
			return []engine.TxResult{last.TxResult}, err
		})
	}
	poor := common.Address{0xd0}
	b.atMost(10, probe(poor, wide), "7,800 reads")
	b.atMost(20, probe(shallow, deep), "500 dependent reads")
	require.Equal(t, word(501).Bytes(), last.Logs[0].Data)
	cold := last
	b.atMost(0, probe(shallow, deep), "when they are warm")
	require.Equal(t, last, cold)

	was := b.result(s)
	p, err := engine.Probe(b.inSlot, s, engine.Call{From: poor, To: deepByTime, Gas: params.MaxTxGas})
	require.NoError(t, err)
	require.ErrorIs(t, p.Err, engine.ErrCold)
	require.Equal(t, was, b.result(s))
	b.await(func() bool {
		b.cold.mu.RLock()
		defer b.cold.mu.RUnlock()
		for _, t := range b.cold.txs {
			if t.unread(s.Header().Number) {
				return false
			}
		}
		return true
	})
	b.atMost(0, probe(poor, deepByTime), "when it was read in the background")

	p, err = engine.Probe(engine.Hurried(b.inSlot, func() bool { return true }), s, engine.Call{From: poor, To: accounts, Gas: 1_000_000})
	require.NoError(t, err)
	require.ErrorIs(t, p.Err, engine.ErrCold, "a large batch is not begun late")
	b.seal(s)
}
