package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// statusCore is the part of sequencer.Sequencer that reports how it is doing.
type statusCore interface {
	Status() []chains.Status
	Rules() slots.Rules
	FillLead() time.Duration
	Relays() []backlog.Stats
}

// readyProbe has the reasons of /readyz.
type readyProbe interface {
	nodeUnready() string
	chainUnready(*chains.Status) string
}

// statusSource reads the other parts for sharedseq_status, the status page and the metrics.
type statusSource struct {
	*env
	core      statusCore
	probes    readyProbe
	records   *records
	messages  *messageCheck
	bundles   *bundleStore
	agreement *agreement
	rules     *rules
	gossip    *gossipWatch
	tips      tipWatch
	proofs    *proofsWatch
	upgrades  *upgradeWatch
	callTrees *calltree.Reader
	abis      []string
	sets      []client.DependencySet
}

// Status is for anybody.
func (s *statusSource) Status(context.Context) (*rpc.Status, error) {
	return s.status(s.proofs.public()), nil
}

// wholeStatus is for the operator.
func (s *statusSource) wholeStatus() *rpc.Status {
	return s.status(s.proofs.status(), s.proofs.unchecked())
}

func (s *statusSource) status(proofs *client.FaultProofs, unchecked []string) *rpc.Status {
	bundles := s.bundles.pool.Stats()
	out := &rpc.Status{
		Slot:           hexutil.Uint64(s.bundles.pool.Slot()),
		Leader:         s.agreement.leads(),
		PendingBundles: hexutil.Uint64(bundles.Pending),
		Bundles: rpc.BundleCounts{
			Pending: hexutil.Uint64(bundles.Pending), PendingBytes: hexutil.Uint64(bundles.PendingBytes), Executed: hexutil.Uint64(bundles.Executed),
			Undone: hexutil.Uint64(bundles.Undone), Ended: hexutil.Uint64(bundles.Finished),
		},
		Failsafe:  s.messages.executor.Failsafe(),
		Agreement: s.agreement.agreementStatus(),
		Ordering:  s.rules.ordering(),

		FaultProofs:    proofs,
		MaxSafeLag:     new(hexutil.Uint64(s.cfg.MaxSafeLag / time.Second)),
		DependencySets: s.sets,
		Unchecked:      slices.Concat(unchecked, s.upgrades.unchecked()),
	}
	for _, t := range s.troubles.Now() {
		out.Troubles = append(out.Troubles, rpc.Trouble{
			Kind: string(t.Kind), What: t.What, Reason: t.Reason, Since: hexutil.Uint64(t.Since.Unix()), Times: hexutil.Uint64(t.Times),
		})
	}
	unready := s.probes.nodeUnready()
	for _, c := range s.core.Status() {
		st := rpc.ChainStatus{
			ChainID: hexutil.Uint64(c.Chain), Ready: c.Reason.Ready(), Reason: c.Reason.String(),
			Head: rpc.Block{Hash: c.Head.Hash, Number: hexutil.Uint64(c.Head.Number), Timestamp: hexutil.Uint64(c.Head.Time)},
		}
		st.Unready = cmp.Or(unready, s.probes.chainUnready(&c))
		st.CustomGasToken = s.upgrades.customGasToken(c.Chain)
		st.Notes = append(s.subsidyNotes(c.Chain), s.messages.executor.Cadences().Advice(c.Chain)...)
		if _, time, ok := s.records.ledger.Head(c.Chain); ok {
			st.LastSlot = hexutil.Uint64(time)
		}
		if wrong := s.gossip.of(c.Chain); wrong != "" {
			st.Warnings = append(st.Warnings, wrong)
		}
		if wrong, ok := s.tips.wrong.Load(c.Chain); ok {
			st.Warnings = append(st.Warnings, wrong.(string))
		}
		if c.Lacking != "" {
			st.Warnings = append(st.Warnings, c.Lacking)
		}
		if c.Overdue != "" {
			st.Warnings = append(st.Warnings, c.Overdue)
		}
		if recent, ok := s.records.journal.Recent(c.Chain); ok {
			st.Warnings = append(st.Warnings, recent.String())
		}
		if advice := c.Gas.Advice(c.Chain); advice != "" {
			st.Notes = append(st.Notes, advice)
		}
		out.Chains = append(out.Chains, st)
	}
	return out
}
