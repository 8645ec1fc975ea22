package sequencer

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
)

// counter counts the calls that are made to an engine. Over the authenticated RPC each is one
// request, so that they are what a slot costs an operator whose engines are not embedded.
type counter struct {
	mu    sync.Mutex
	calls map[string]int
}

func (c *counter) watch(e *enginefake.Engine) {
	e.SetHook(func(_ context.Context, call string) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.calls[call]++
		return nil
	})
}

// take gives what was counted, and begins anew.
func (c *counter) take() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.calls
	c.calls = map[string]int{}
	return out
}

// Every operator makes these calls each second for every chain. A change that adds one has to say so here.
func TestCallsPerSlot(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(3 * time.Second)
		const slots = 10
		count := &counter{calls: map[string]int{}}
		count.watch(w.a().engine)
		perSlot := func() map[string]int {
			out := map[string]int{}
			calls := count.take()
			require.LessOrEqual(t, calls["look"], 1, "the relayer's balance is read every 15 slots")
			delete(calls, "look")
			for call, n := range calls {
				require.Zero(t, n%slots, "%s was called %d times in %d slots", call, n, slots)
				out[call] = n / slots
			}
			return out
		}
		w.run(slots * time.Second)
		idle := perSlot()
		for range slots {
			w.a().sendPlain(3)
			w.run(time.Second)
		}
		busy := perSlot()
		// setHead is op-node's own, as in stock; its import is answered for it, as insert has stored the
		// block. A fill with transactions that execute messages has a release more.
		require.Equal(t, map[string]int{"open": 1, "savepoint": 1, "fill": 1, "seal": 1, "insert": 1, "setHead": 1}, idle)
		require.Equal(t, idle, busy, "transactions cost no calls of their own")
	})
}

// A chain gets its block before the others get theirs. Its message history needs nothing from the engine: the
// slot's messages are known, and no receipts are read.
func TestReceiptsAreNotRead(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start()
		w.run(3 * time.Second)
		count := &counter{calls: map[string]int{}}
		count.watch(w.a().engine)
		w.b().engine.SetHook(func(_ context.Context, call string) error {
			if call == "insert" {
				time.Sleep(5 * plan.Poll) // of simulated time
			}
			return nil
		})
		before := w.a().head()
		w.run(5 * time.Second)
		require.Greater(t, w.a().head().Number, before.Number+2)
		require.Zero(t, count.take()["receipts"])
	})
}

// The reconciler of a chain that is in line works only when something happens to the chain. If it polled, waking
// the process would cost more than its work.
func TestReconcilersSleep(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		auth := &authority{denied: map[eth.BlockID]bool{}}
		w.a().authority = auth
		w.start()
		w.run(3 * time.Second)
		auth.mu.Lock()
		before := auth.asked
		auth.mu.Unlock()
		const slots = 10
		w.run(slots * time.Second)
		auth.mu.Lock()
		defer auth.mu.Unlock()
		require.LessOrEqual(t, auth.asked-before, 20*slots, "the leader asks too")
	})
}
