package preflight

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// routers asks the clients of the chains that have opted in to synchronous calls for the router. Its findings are
// warnings: a client that is still syncing lacks it too.
func (c *checker) routers(ctx context.Context, s *config.SharedSequencer, optedIn []uint64) {
	for _, id := range c.answering {
		if !slices.Contains(optedIn, uint64(id)) {
			continue
		}
		at, _ := s.Scheduler(id)
		var code hexutil.Bytes
		ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
		err := at.Call(ctx, &code, "eth_getCode", client.SyncRouter, "latest")
		cancel()
		switch {
		case err != nil:
			c.warn("chain %s: its client does not tell whether it has the router of synchronous calls: %s", id, err)
		case len(code) == 0:
			c.warn("chain %s has opted in to synchronous calls, and lacks the router at %s: run op-shared-sequencer deploy-router", id, client.SyncRouter)
		default:
			c.fine("chain %s has the router of synchronous calls", id)
		}
	}
}
