package config

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/daserver"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// altDA finds what a chain lacks whose batches are not on L1.
func (r *review) altDA() {
	configured, listed := r.node.Rollup.AltDAEnabled(), r.listed != nil && r.listed.AltDA
	switch {
	case configured:
		r.daServer()
	case listed:
		r.add(upgrades.Certain, "the Superchain Registry says that it uses Alt-DA, and its rollup config has no alt_da section, so op-node cannot read its batches: "+
			"give it the rollup config of the chain's own nodes, or a newer --%s if it now posts to L1", flags.Registry.Name)
	case r.node.AltDA.Enabled:
		r.add(upgrades.Certain, "altda.enabled is set, and its rollup config has no alt_da section, so its node does not start: set that flag only for chains with Alt-DA")
		return
	default:
		return
	}
	if members := depsets.MembersOf(r.id, r.node.DependencySet); len(members) > 1 {
		r.add(upgrades.Certain, "it uses Alt-DA, which kona cannot derive, so no super root of its dependency set %s can be proven: give it a dependency set of its own", members)
	}
}

// daServer checks the settings of a chain whose rollup config has Alt-DA.
func (r *review) daServer() {
	if _, err := r.node.Rollup.GetOPAltDAConfig(); err != nil {
		r.add(upgrades.Certain, "the alt_da section of its rollup config is incomplete (%s): expected that of the chain's other nodes", err)
	}
	switch given := r.node.AltDA; {
	case given.DAServerURL == "":
		r.add(upgrades.Certain, "it uses Alt-DA and has no DA server, so none of its blocks becomes safe here: "+
			"run init with --da-server %d=<URL>, or set --vn.%[1]d.altda.enabled and --vn.%[1]d.altda.da-server", r.id)
	case !daserver.IsURL(given.DAServerURL):
		r.add(upgrades.Certain, "its altda.da-server is no URL, so none of its blocks becomes safe here: expected one that begins with http:// or https://")
	}
}
