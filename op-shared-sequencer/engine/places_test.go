package engine_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/eth/catalyst"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Simulations that are given up at any moment, and more at once than op-geth has sessions, leave the slot's session alone.
func TestCallersWhoHangUp(t *testing.T) {
	each(t, func(t *testing.T, r *rig) {
		slot, parent := r.open(), r.head()
		passive, attrs, tx := engine.Passive(ctxFor(t)), r.chain.Attributes(parent), r.chain.Transfer(0, 0, to(0))
		var callers sync.WaitGroup
		for range 2 * catalyst.DefaultSessionConfig.MaxOpen {
			callers.Go(func() {
				for patience, answered := 10*time.Microsecond, false; !answered && passive.Err() == nil; patience += patience / 4 {
					ctx, cancel := context.WithTimeout(passive, patience)
					if s, err := r.e.Open(ctx, parent.ID(), attrs); err == nil {
						_, err = s.Execute(ctx, [][]byte{tx}, false)
						answered = err == nil
						s.Discard(ctx)
					}
					cancel()
				}
			})
		}
		callers.Wait()
		for range 5 { // all their places are free again
			s, err := r.e.Open(passive, parent.ID(), attrs)
			require.NoError(t, err)
			defer s.Discard(passive)
		}
		r.open()
		r.open()
		require.NoError(t, r.execute(slot, false, tx)[0].Err)
	})
}
