package sequencer

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// queriedEngine notes on which block users' simulations begin.
type queriedEngine struct {
	*enginefake.Engine
	parent *atomic.Uint64
}

func (e queriedEngine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	if engine.IsPassive(ctx) {
		e.parent.Store(parent.Number)
		return nil, engine.ErrCannotProbe
	}
	return e.Engine.Open(ctx, parent, attrs)
}

// That holds while a chain is set aside, and also when it is back but has had no slot with the others yet.
func TestQueryHasTheHeadOrFails(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var parent atomic.Uint64
		a, refused := w.a(), 0
		w.engineOf = func(c *testChain) engine.Engine { return queriedEngine{c.engine, &parent} }
		w.start()
		rules, err := protocol.Default().With("sync-chains=901,902")
		require.NoError(t, err)
		require.NoError(t, w.seq.SetParams(rules))
		w.run(5 * time.Second)
		for _, delay := range []ailment{answersAfter(600 * time.Millisecond), nil} {
			a.suffer(delay)
			for range 500 {
				w.run(70 * time.Millisecond)
				head := a.head().Number
				answer, err := w.seq.Query(bg, synccall.Query{Chain: uint64(a.id)})
				if err == nil {
					require.ErrorIs(t, answer.Refused, synccall.ErrAside)
					refused++
					continue
				}
				require.ErrorIs(t, err, engine.ErrCannotProbe)
				require.GreaterOrEqual(t, parent.Load(), head)
			}
		}
		require.NotZero(t, refused)
		require.False(t, w.aside(a))
	})
}
