package system

import (
	"context"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// orderingIsAgreed: a set takes its flags along to version 3. From then on its parameters count, whatever the flags say.
func orderingIsAgreed(s *scenario) {
	t := s.t
	shows := func(want client.Ordering) {
		for _, o := range s.Operators() {
			s.awaitStatus("the status to show the ordering", o.Index(), func(st *rpc.Status) bool { return *st.Ordering == want })
		}
	}
	shows(client.Ordering{Order: "fcfs", BundleOrder: "arrival", BundleShare: 30})
	s.approveAmendment(s.proposeParams("version=3"), 1)
	shows(client.Ordering{Order: "fcfs", BundleOrder: "arrival", BundleShare: 30, Agreed: true})
	const week = "--expires-in=168h"
	s.approveAmendment(s.propose(0, week, "params", "order=priority", "bundles.order="+string(builder.Auction)), 1)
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
