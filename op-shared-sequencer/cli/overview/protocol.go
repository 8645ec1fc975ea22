package overview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// protocol returns nil if the operator cannot tell.
func (t *Taker) protocol(ctx context.Context) (*client.Protocol, error) {
	s, ok := t.Sequencer.(interface {
		Protocol(context.Context) (*client.Protocol, error)
	})
	if !ok {
		return nil, nil
	}
	p, err := s.Protocol(ctx)
	if client.TooOld(err) {
		return nil, nil
	}
	return p, unlessAlone(err)
}

func writeOrdering(b *strings.Builder, o *client.Ordering) {
	source := "this operator's flags"
	if o.Agreed {
		source = "agreed"
	}
	fmt.Fprintf(b, "order    transactions by %s, bundles by %s and first in %d%% of a block (%s)\n", o.Order, o.BundleOrder, o.BundleShare, source)
}

func writeSets(b *strings.Builder, sets []client.DependencySet) {
	var names []string
	for _, set := range sets {
		var ids []string
		for _, id := range set.Chains {
			ids = append(ids, fmt.Sprint(uint64(id)))
		}
		name := "{" + strings.Join(ids, ", ") + "}"
		if set.LagoonTime == nil {
			name += " without Lagoon"
		}
		names = append(names, name)
	}
	fmt.Fprintf(b, "messages only within the dependency sets %s\n", strings.Join(names, ", "))
}

func writeProtocol(b *strings.Builder, p *client.Protocol) {
	fmt.Fprintf(b, "protocol version %d, %s subblocks per slot\n", p.Version, p.Parameters["subblocks-per-slot"])
	if list := p.Parameters[protocol.SyncChains]; list != "" {
		fmt.Fprintf(b, "         synchronous calls among chains %s\n", list)
	}
	names := map[string][]string{}
	for _, op := range p.Operators {
		runs := Release(op.Program, uint64(op.Newest))
		names[runs] = append(names[runs], op.Name)
	}
	if len(names) > 1 {
		for _, runs := range slices.Sorted(maps.Keys(names)) {
			fmt.Fprintf(b, "         %s: %s\n", runs, strings.Join(names[runs], ", "))
		}
	}
	for _, e := range p.Engines {
		switch {
		case e.TooOldFor(protocol.Highest()):
			fmt.Fprintf(b, "         this node's client of chain %d is %s\n", e.ChainID, Release(e.Program, uint64(e.Newest)))
		case e.Release() != "" && p.Program != "" && e.Release() != p.Program:
			fmt.Fprintf(b, "         this node's client of chain %d is %s, and its op-node is %s\n", e.ChainID, e.Program, p.Program)
		}
	}
	for _, a := range p.Amendments {
		fmt.Fprintf(b, "         amendment %s (%s) has power %d of the %d needed\n", a.ID, changed(p.Parameters, a.Parameters), a.Power, a.Needed)
		if len(a.Unapproved) > 0 {
			fmt.Fprintf(b, "           not approved by %s\n", strings.Join(a.Unapproved, ", "))
		}
		if len(a.Unready) > 0 {
			fmt.Fprintf(b, "           not upgraded, or not connected: %s\n", strings.Join(a.Unready, ", "))
		}
	}
}

// Release describes an operator's program, with the highest protocol version that it speaks.
func Release(program string, newest uint64) string { return health.Release(program, newest) }

// changed lists the parameters that an amendment changes.
func changed(before, after map[string]string) string {
	var list []string
	before = protocol.SettingsOf(before).WithDefaults().Map()
	for name, value := range protocol.SettingsOf(after).WithDefaults().Map() {
		if before[name] != value {
			list = append(list, name+"="+value)
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}
