package sequencer

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Every call to an engine or a disk asks what the rotation, the RPC and the builder may ask meanwhile. The test hangs if that
// needs a lock which the caller holds.
func TestNoLockIsHeldOverAnEngineOrADisk(t *testing.T) {
	for _, subblocks := range []int{1, 3} {
		t.Run(fmt.Sprint(subblocks), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				var during sync.Map
				var started, asking atomic.Bool
				ask := func(call string) {
					if !started.Load() || !asking.CompareAndSwap(false, true) { // the questions read the deny list too
						return
					}
					defer asking.Store(false)
					w.seq.Due(nil)
					w.seq.Ready()
					w.seq.Status()
					w.pool.Pending(w.now())
					during.Store(call, true)
				}
				w.cfg.Subblocks = subblocks
				w.onDisk = ask
				for _, c := range w.chains {
					c.authority = &authority{denied: map[eth.BlockID]bool{}, onDisk: ask}
					c.engine.SetHook(func(_ context.Context, call string) error {
						ask(call)
						return nil
					})
				}
				w.start()
				started.Store(true)
				defer started.Store(false)
				for i := range 8 {
					w.a().sendPlain(1)
					w.bundle(w.now()+20, item(w.a(), plainTx(w.a(), i)), item(w.b(), plainTx(w.b(), i)))
					w.run(time.Second)
				}
				w.lockstep()
				for _, call := range []string{"open", "execute", "fill", "seal", "insert", "setHead", "ledger", "deny list"} {
					_, asked := during.Load(call)
					require.True(t, asked, call)
				}
			})
		})
	}
}
