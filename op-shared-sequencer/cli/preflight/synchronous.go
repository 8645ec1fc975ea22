package preflight

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// routers asks the clients of the chains that have opted in to synchronous calls for their gas token and the contracts.
// A missing contract is a warning: a client that is still syncing lacks it too.
func (c *checker) routers(ctx context.Context, s *config.SharedSequencer, optedIn []uint64) {
	for _, id := range c.answering {
		if !slices.Contains(optedIn, uint64(id)) {
			continue
		}
		at, _ := s.Scheduler(id)
		ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
		missing, err := syncrouter.Missing(ctx, at.Call)
		cancel()
		switch {
		case errors.Is(err, syncrouter.ErrCustomGasToken):
			c.wrong("chain %s: %s: take it out of the parameter sync-chains", id, err)
		case err != nil:
			c.warn("chain %s: its client does not tell whether it has the router of synchronous calls: %s", id, err)
		case len(missing) > 0:
			c.warn("chain %s has opted in to synchronous calls, and lacks the router's contracts %s: run op-shared-sequencer deploy-router", id, strings.Join(missing, ", "))
		default:
			c.fine("chain %s has the router of synchronous calls", id)
		}
	}
}
