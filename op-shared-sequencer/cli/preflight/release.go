package preflight

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// release finds an op-geth that an upgrade has left behind. It builds blocks as before, until the set activates a newer version,
// but it lacks the fixes of the upgrade.
func (c *checker) release(ctx context.Context, e *engine.Client) {
	geth, err := e.Release(ctx)
	named := client.EngineProgram{Program: geth.Program}.Release()
	switch {
	case err != nil:
		c.warn("chain %s: its client does not tell which protocol versions it serves: %s", e.Chain(), err)
	case geth.Newest < protocol.Highest():
		c.wrong("chain %s: its client is %s, which serves protocol versions up to %d, and op-node speaks version %d: upgrade that op-geth",
			e.Chain(), geth.Program, geth.Newest, protocol.Highest())
	case named == "":
		c.unchecked("chain %s: its client is this project's op-geth, but does not tell its release: compare op-geth --version with %s", e.Chain(), version.String())
	case named != version.String():
		c.warn("chain %s: its client is %s, and this program is %s: they work together, but give the client, op-node and op-shared-sequencer the newer release, which has fixes for each",
			e.Chain(), geth.Program, version.String())
	default:
		c.fine("chain %s: its client is this project's op-geth, of op-node's release", e.Chain())
	}
}
