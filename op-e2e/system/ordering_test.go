package system

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// A set takes its flags along to version 3. From then on its parameters count, whatever the flags say.
func TestOrderingIsAgreed(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.Protocol, c.Order, c.BundleShare = 2, protocol.V2, engine.FCFS, 30
	})
	shows := func(want client.Ordering) {
		for _, o := range s.Operators() {
			operator, err := o.Sequencer(s.ctx)
			require.NoError(t, err)
			s.until("the status to show the ordering", func(ctx context.Context) (bool, error) {
				st, err := operator.Status(ctx)
				return err == nil && *st.Ordering == want, err
			})
		}
	}
	shows(client.Ordering{Order: "fcfs", BundleOrder: "arrival", BundleShare: 30})
	s.approveAmendment(s.proposeParams("version=3"), 1)
	shows(client.Ordering{Order: "fcfs", BundleOrder: "arrival", BundleShare: 30, Agreed: true})
	const longest = "--expires-in=168h"
	s.approveAmendment(s.propose(longest, "params", "order=priority", "bundles.order="+string(builder.Auction)), 1)
	shows(client.Ordering{Order: "priority", BundleOrder: "auction", BundleShare: 30, Agreed: true})
	auction(s)

	var r audit.Report
	s.until("the ledger to have both", func(context.Context) (bool, error) {
		require.Equal(t, commands.ExitOK, s.cliJSON(&r, "", "audit", "--data-dir", s.Operator(0).SequencerDir()), "%+v", r.Violations)
		return len(r.Orderings) == 2, nil
	})
	require.Equal(t, protocol.Ordering{Order: "fcfs", BundleOrder: "arrival", BundleShare: 30}, r.Orderings[0].Ordering)
	require.Equal(t, protocol.Ordering{Order: "priority", BundleOrder: "auction", BundleShare: 30}, r.Orderings[1].Ordering)
}
