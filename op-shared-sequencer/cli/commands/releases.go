package commands

import (
	"context"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// checkReleases comes before the approval of a higher protocol version, which cannot be taken back. It refuses while an op-geth of
// this node is too old for that version, and names the operators that are not ready.
func (a *app) checkReleases(ctx context.Context, operator *rpc.Client, change operators.Change) error {
	if change.Kind != operators.Amend {
		return nil
	}
	now, err := askProtocol(ctx, operator)
	if err != nil {
		return err
	}
	version := change.Amendment.Params.Version
	if version <= uint64(now.Version) {
		return nil
	}
	for _, e := range now.Engines {
		if e.TooOldFor(version) {
			return fmt.Errorf("this node's client of chain %d is %s, which is too old for protocol version %d: upgrade it, and then run this command again", e.ChainID, e.Program, version)
		}
	}
	for _, o := range now.Operators {
		if uint64(o.Newest) < version {
			fmt.Fprintf(a.Err, "warning: operator %s is not ready for protocol version %d: it runs %s\n", o.Name, version, overview.Release(o.Program, uint64(o.Newest)))
		}
	}
	return nil
}
