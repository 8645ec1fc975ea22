package embedded

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Front is for engine.FrontOf. It calls the node's RPC, within the process.
func (d *direct) Front() engine.Front {
	return engine.RPCFront(func(ctx context.Context, result any, method string, args ...any) error {
		leave, err := d.Enter(ctx)
		if err != nil {
			return err
		}
		defer leave()
		// The method would run on after a cancellation, and must not outlive the node's databases.
		return d.rpc.CallContext(context.WithoutCancel(ctx), result, method, args...)
	})
}
