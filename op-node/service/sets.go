package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// publicSets are the dependency sets that have a sequenced chain.
func publicSets(cfg *config.Config) (sets []client.DependencySet) {
	for _, set := range cfg.DependencySets() {
		if !slices.ContainsFunc(cfg.SharedSequencer.Chains, func(id sequence.ChainID) bool { return set.Hosted.Has(uint64(id)) }) {
			continue
		}
		public := client.DependencySet{LagoonTime: (*hexutil.Uint64)(set.Lagoon)}
		for _, id := range set.Members {
			public.Chains = append(public.Chains, hexutil.Uint64(id))
		}
		sets = append(sets, public)
	}
	return sets
}

// checkJoin refuses a chain of another dependency set until every node is known to run a release that can sequence it.
// An earlier one could only follow it, and would then verify both sets as one.
func (a *agreement) checkJoin(change *operators.Change) error {
	apart := func(member sequence.ChainID) bool { return a.sets.Apart(member, change.Chain) }
	if change.Kind != operators.JoinChain || !slices.ContainsFunc(a.comet.Operators().Chains(), apart) {
		return nil
	}
	if unready := a.comet.Lacking(protocol.SeveralSets); len(unready) > 0 {
		return fmt.Errorf("%w: chain %s is in another dependency set, %s, so upgrade all nodes first. Not upgraded, or not connected: %s",
			operators.ErrNotApplicable, change.Chain, a.sets[change.Chain], strings.Join(unready, ", "))
	}
	return nil
}
