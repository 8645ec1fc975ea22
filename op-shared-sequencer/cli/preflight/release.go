package preflight

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// release finds an op-geth that an upgrade has left behind. It builds blocks as before, until the set activates a newer version.
func (c *checker) release(ctx context.Context, e *engine.Client) {
	release, err := e.Release(ctx)
	if err == nil && release.Newest >= protocol.Highest() {
		c.fine("chain %s: its client is this project's op-geth: everything works", e.Chain())
		return
	}
	c.fine("chain %s: its client is this project's op-geth", e.Chain())
	if err != nil {
		c.warn("chain %s: its client does not tell which protocol versions it serves: %s", e.Chain(), err)
		return
	}
	c.wrong("chain %s: its client is %s, which serves protocol versions up to %d, and op-node speaks version %d: upgrade that op-geth",
		e.Chain(), release.Program, release.Newest, protocol.Highest())
}
