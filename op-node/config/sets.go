package config

import (
	"cmp"
	"fmt"
	"slices"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/verifiers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
)

func (c *Config) node(chain uint64) *opnodeconfig.Config {
	return c.Nodes[eth.ChainIDFromUInt64(chain)]
}

// DependencySets returns those of the hosted chains, by their lowest hosted chain. A chain that is in none is alone. A set can
// be configured before Lagoon is scheduled.
func (c *Config) DependencySets() (sets []verifiers.Set) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(c.Host.Chains))) {
		n := c.node(id)
		if n == nil {
			continue
		}
		members := depsets.MembersOf(id, n.DependencySet)
		i := slices.IndexFunc(sets, func(set verifiers.Set) bool { return slices.Equal(set.Members, members) })
		if i < 0 {
			i = len(sets)
			sets = append(sets, verifiers.Set{
				Members: members,
				Genesis: map[uint64]uint64{},
				Lagoon:  cmp.Or(c.Host.InteropActivationTimestamp, n.Rollup.LagoonTime),
				Main:    c.MainSet != nil && c.MainSet.HasChain(eth.ChainIDFromUInt64(id)),
			})
		}
		sets[i].Hosted = append(sets[i].Hosted, id)
		sets[i].Genesis[id] = n.Rollup.Genesis.L2Time
		if at := n.Rollup.LagoonTime; at != nil && *at <= n.Rollup.Genesis.L2Time {
			sets[i].BornWithLagoon = append(sets[i].BornWithLagoon, id)
		}
	}
	return sets
}

// Supernodes returns the chains of each op-supernode in this process, which are the DependencySets. But until a chain has Lagoon
// or shares a set, all stay together: their joint super root is the anchor with which they can come to share a factory.
func (c *Config) Supernodes() []verifiers.Set {
	sets := c.DependencySets()
	declared := func(set verifiers.Set) bool {
		return len(set.Members) > 1 || set.Lagoon != nil && c.node(set.Hosted[0]).DependencySet != nil
	}
	if slices.ContainsFunc(sets, declared) {
		return sets
	}
	all := slices.Compact(slices.Sorted(slices.Values(c.Host.Chains)))
	return []verifiers.Set{{Members: all, Hosted: all, Lagoon: c.Host.InteropActivationTimestamp}}
}

// checkSets checks all hosted chains, whether they are sequenced or not.
func (c *Config) checkSets() error {
	if sets := c.Supernodes(); c.Host.InteropActivationTimestamp != nil && len(sets) > 1 {
		return fmt.Errorf("--%s: it cannot apply to both dependency sets %s and %s: expected each chain's time in its rollup config",
			interop.InteropActivationTimestampFlag.Name, sets[0].Members, sets[1].Members)
	}
	for _, id := range c.Host.Chains {
		if err := c.checkMembers(id); err != nil {
			return err
		}
	}
	return c.checkExpiry()
}

// checkMembers compares a chain that has Lagoon with the others in its set.
func (c *Config) checkMembers(id uint64) error {
	n := c.node(id)
	if n == nil || n.Rollup.LagoonTime == nil {
		return nil
	}
	members := depsets.MembersOf(id, n.DependencySet)
	for _, member := range members {
		switch other := c.node(member); {
		case other == nil:
		case !sameSet(n.DependencySet, other.DependencySet):
			return fmt.Errorf("chain %d: its dependency set is not that of chain %d, %s, which lists it: expected the same for both", member, id, members)
		case lagoonOf(n) != lagoonOf(other) && c.Host.InteropActivationTimestamp == nil:
			return fmt.Errorf("--chains: Lagoon's time is %s on chain %d, and %s on chain %d: expected one time for all chains of a dependency set",
				lagoonOf(n), id, lagoonOf(other), member)
		}
	}
	return nil
}

// checkExpiry keeps one expiry window for the message history, the executor and the backlog of relays.
func (c *Config) checkExpiry() error {
	var first *opnodeconfig.Config
	for _, id := range c.SharedSequencer.Chains {
		switch n := c.Nodes[id.ID()]; {
		case n == nil || n.Rollup.LagoonTime == nil || n.DependencySet == nil:
		case first == nil:
			first = n
		case first.DependencySet.MessageExpiryWindow() != n.DependencySet.MessageExpiryWindow():
			return fmt.Errorf("messages expire after %d s on chain %s, and after %d s on chain %s: expected one overrideMessageExpiryWindow for all sequenced chains",
				first.DependencySet.MessageExpiryWindow(), first.Rollup.L2ChainID, n.DependencySet.MessageExpiryWindow(), id)
		}
	}
	return nil
}

func lagoonOf(n *opnodeconfig.Config) string {
	if n.Rollup.LagoonTime == nil {
		return upgrades.Unset
	}
	return upgrades.When(*n.Rollup.LagoonTime)
}
