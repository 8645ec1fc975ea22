package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	paramFlag        = &cli.StringSliceFlag{Name: "param", Usage: "A parameter of the protocol, as <name>=<value> (repeatable). With version=1 alone, earlier releases can run the set, and each operator's flags apply.", EnvVars: envVars("param")}
	forceVersionFlag = &cli.BoolFlag{Name: "force-version", Usage: "Let two thirds of the power raise the protocol version. Operators that have not upgraded then stop.", EnvVars: envVars("force-version")}
)

// genesisParams returns the parameters of a new set.
func genesisParams(base protocol.Params, assignments []string) (protocol.Params, error) {
	p, err := base.With(assignments...)
	switch {
	case err != nil:
		return p, err
	case p.Version == protocol.V1 && len(assignments) == 1:
		return protocol.Params{}, nil
	}
	return p, p.Check()
}

// assignedNames returns the parameters that assignments set, ascending.
func assignedNames(assignments []string) (names []string) {
	for _, a := range assignments {
		if name, _, ok := strings.Cut(strings.TrimSpace(a), "="); ok { // else it continues a list of chains
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// namedChains returns the chains that parameters name, each with such a parameter.
func namedChains(p protocol.Params) map[uint64]string {
	named := map[uint64]string{}
	for id := range p.Fees().MinTips {
		named[id] = fmt.Sprint(protocol.MinTip, id)
	}
	for _, id := range p.Synchronous() {
		named[id] = protocol.SyncChains
	}
	return named
}

// checkChains finds a mistyped chain in the parameters. The protocol allows any, as chains join and leave.
func checkChains(p protocol.Params, known []uint64) error {
	named := namedChains(p)
	for _, id := range slices.Sorted(maps.Keys(named)) {
		if !slices.Contains(known, id) {
			return fmt.Errorf("%s: chain %d is not sequenced here: expected some of %s", named[id], id, protocol.ChainList(known))
		}
	}
	return nil
}

func (a *app) showParams(c *cli.Context) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	return withClient(c, func(ctx context.Context, operator *rpc.Client) error {
		p, err := askProtocol(ctx, operator)
		if err != nil {
			return err
		}
		return a.PrintJSON(p)
	})
}

func askProtocol(ctx context.Context, operator *rpc.Client) (*client.Protocol, error) {
	p, err := operator.Protocol(ctx)
	if client.TooOld(err) {
		return nil, fmt.Errorf("this operator's op-node knows only protocol version 1: upgrade it (%w)", err)
	}
	if err != nil {
		return nil, callError(err)
	}
	return p, nil
}

// amend returns the amendment that applies assignments to the parameters that an operator follows.
func amend(ctx context.Context, operator *rpc.Client, status *client.Status, assignments []string, force bool) (operators.Amendment, error) {
	now, err := askProtocol(ctx, operator)
	if err != nil {
		return operators.Amendment{}, err
	}
	p, err := protocol.ParamsOf(now.Parameters)
	known := slices.Collect(maps.Keys(namedChains(p))) // one that has left must not hold up other amendments
	for _, c := range status.Chains {
		known = append(known, uint64(c.ChainID))
	}
	if err == nil {
		p, err = withAssignments(p, assignments)
	}
	if err == nil && uint64(now.Version) < protocol.V3 && p.Version >= protocol.V3 && status.Ordering != nil {
		p, err = p.WithOrdering(orderingOf(status.Ordering)).With(assignments...) // the flags become parameters
	}
	if err == nil && !p.Agreed() && uint64(now.Version) == protocol.V1 {
		err = fmt.Errorf("the set is at protocol version 1, which takes its parameters from flags: add version=%d", protocol.Highest())
	}
	if err == nil {
		err = p.Check()
	}
	if err == nil {
		err = checkChains(p, known)
	}
	if err != nil {
		return operators.Amendment{}, usageError("params: %w", err)
	}
	return operators.Amendment{Revision: uint64(now.Revision) + 1, Params: p, Force: force}, nil
}

// withAssignments gives another registry the version that deploy makes, unless the assignments name one. op-node refuses
// to pass on an approval whose version is not the one on L1.
func withAssignments(before protocol.Params, assignments []string) (protocol.Params, error) {
	p, err := before.With(assignments...)
	if err != nil || p.Registry == before.Registry {
		return p, err
	}
	p.RegistryVersion = 0
	if p.Registry != (common.Address{}) && p.Version >= protocol.V3 {
		p.RegistryVersion = protocol.RegistryV2
	}
	return p.With(assignments...)
}

func orderingOf(o *client.Ordering) protocol.Ordering {
	return protocol.Ordering{Order: o.Order, BundleOrder: o.BundleOrder, BundleShare: uint64(o.BundleShare)}
}

// warnOfOrdering tells an operator which of its flags the parameters would override. Their proposer knew only its own.
func (a *app) warnOfOrdering(ctx context.Context, operator *rpc.Client, p protocol.Params) error {
	if p.Version < protocol.V3 {
		return nil
	}
	status, err := operator.Status(ctx)
	if err != nil {
		return callError(err)
	}
	next := p.Ordering().Settings()
	if status.Ordering == nil {
		fmt.Fprintf(a.Err, "warning: the amendment has %s, and this op-node is too old to tell its flags of those names: compare them yourself\n", next)
	} else if lost := orderingOf(status.Ordering).Settings().Differing(next); len(lost) > 0 && !status.Ordering.Agreed {
		fmt.Fprintf(a.Err, "warning: the amendment overrides this operator's flags with %s: to keep their values, propose params version=%d %s\n", next.Differing(lost), p.Version, lost)
	}
	return nil
}

// waitingAmendment returns the amendment with an ID as the RPC describes it, nil if none waits.
func waitingAmendment(ctx context.Context, operator *rpc.Client, id common.Hash) (*operators.Change, error) {
	now, err := operator.Protocol(ctx)
	if client.TooOld(err) || client.ErrorCode(err) == client.CodeUnavailable {
		return nil, nil
	}
	if err != nil {
		return nil, callError(err)
	}
	for _, w := range now.Amendments {
		if w.ID != id {
			continue
		}
		p, err := protocol.ParamsOf(w.Parameters)
		if err != nil {
			return nil, fmt.Errorf("amendment %s: %w", id, err)
		}
		return &operators.Change{
			Kind: operators.Amend, Nonce: uint64(w.Nonce), Expiry: sequence.Slot(w.ExpirySlot),
			Amendment: operators.Amendment{Revision: uint64(w.Revision), Params: p, Force: w.Force},
		}, nil
	}
	return nil, nil
}

// support approves the amendment that makes these assignments, and proposes it if none waits. Operators who do that at
// the same time propose the same change.
func (a *app) support(c *cli.Context, set common.Hash, key keys.Key, assignments ...string) error {
	return withClient(c, func(ctx context.Context, operator *rpc.Client) error {
		status, err := operator.Status(ctx)
		if err != nil {
			return callError(err)
		}
		const day = 24 * 60 * 60
		change := operators.Change{Kind: operators.Amend, Expiry: sequence.Slot((status.Slot/day + 6) * day)}
		if change.Amendment, err = amend(ctx, operator, status, assignments, false); err != nil {
			return err
		}
		wanted := change.Amendment.Params.Settings().Map()
		now, err := askProtocol(ctx, operator)
		if err != nil || maps.Equal(now.Parameters, wanted) {
			return err
		}
		if i := slices.IndexFunc(now.Amendments, func(w client.Amendment) bool { return !w.Force && maps.Equal(w.Parameters, wanted) }); i >= 0 {
			change.Nonce, change.Expiry = uint64(now.Amendments[i].Nonce), sequence.Slot(now.Amendments[i].ExpirySlot)
		}
		refused := a.approve(ctx, operator, set, key, change)
		if now, err := operator.Protocol(ctx); err == nil && maps.Equal(now.Parameters, wanted) {
			return nil // the others may have been enough meanwhile
		}
		return refused
	})
}
