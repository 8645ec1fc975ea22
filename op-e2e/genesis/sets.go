package genesis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Set is a dependency set. It has an owner, a dispute game factory and a lockbox of its own on L1.
type Set struct {
	Chains []uint64
	// Lagoon is how long after genesis it crosses Lagoon, in seconds. 0: as Config.Lagoon says.
	Lagoon uint64 `json:",omitempty"`
	// NoLagoon says that it never does.
	NoLagoon bool `json:",omitempty"`
}

// String gives what ParseSets reads.
func (s Set) String() string {
	text := strings.ReplaceAll(strings.Trim(fmt.Sprint(s.Chains), "[]"), " ", "+")
	switch {
	case s.NoLagoon:
		return text + "@never"
	case s.Lagoon > 0:
		return fmt.Sprintf("%s@%ds", text, s.Lagoon)
	}
	return text
}

// SetsExample shows all that ParseSets reads.
const SetsExample = "901+902,903@30s,904@never"

// ParseSets reads sets that are separated by commas. Each has its chains with + between them, and may have the time until
// Lagoon after an @. An empty text has none.
func ParseSets(text string) (sets []Set, _ error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		set, err := parseSet(part)
		if err != nil {
			return nil, fmt.Errorf("%w: expected sets such as %s", err, SetsExample)
		}
		sets = append(sets, set)
	}
	return sets, CheckSets(sets, ChainsOf(sets))
}

func parseSet(text string) (set Set, _ error) {
	chains, lagoon, timed := strings.Cut(text, "@")
	for chain := range strings.SplitSeq(chains, "+") {
		id, err := input.ParseNumber(strings.TrimSpace(chain))
		if err != nil {
			return set, fmt.Errorf("%q is no chain ID", chain)
		}
		set.Chains = append(set.Chains, id)
	}
	lagoon = strings.TrimSpace(lagoon)
	set.NoLagoon = strings.EqualFold(lagoon, "never")
	if !timed || set.NoLagoon {
		return set, nil
	}
	after, err := time.ParseDuration(lagoon)
	if err != nil || after <= 0 || after%time.Second != 0 {
		return set, fmt.Errorf("%q is neither never nor a time of whole seconds above 0", lagoon)
	}
	set.Lagoon = uint64(after / time.Second)
	return set, nil
}

// ChainsOf returns all chains of some sets, ascending.
func ChainsOf(sets []Set) (chains []uint64) {
	for _, set := range sets {
		chains = append(chains, set.Chains...)
	}
	slices.Sort(chains)
	return chains
}

// CheckSets refuses sets that overlap, or that have other chains than these.
func CheckSets(sets []Set, chains []uint64) error {
	named := ChainsOf(sets)
	for i, id := range named {
		if !slices.Contains(chains, id) {
			return fmt.Errorf("a dependency set has chain %d: expected only the chains %v", id, chains)
		}
		if i > 0 && named[i-1] == id {
			return fmt.Errorf("chain %d is named twice: expected it in one dependency set", id)
		}
	}
	return nil
}

func (c *Config) chainIDs() (ids []uint64) {
	for _, chain := range c.Chains {
		ids = append(ids, chain.ID)
	}
	return ids
}

// sets has every chain once, with its time of Lagoon. Chains and sets are ascending.
func (c *Config) sets() (all []Set) {
	named := depsets.Members(ChainsOf(c.Sets))
	var rest Set
	var alone []Set
	for _, chain := range c.Chains {
		switch {
		case named.Has(chain.ID):
		case chain.Kind.Standard():
			rest.Chains = append(rest.Chains, chain.ID)
		default:
			alone = append(alone, Set{Chains: []uint64{chain.ID}})
		}
	}
	for _, set := range slices.Concat([]Set{rest}, alone, c.Sets) {
		set.Chains = slices.Sorted(slices.Values(set.Chains))
		set.Lagoon = cmp.Or(set.Lagoon, c.Lagoon)
		if len(set.Chains) > 0 {
			all = append(all, set)
		}
	}
	slices.SortFunc(all, func(a, b Set) int { return cmp.Compare(a.Chains[0], b.Chains[0]) })
	return all
}

func (c *Config) setOf(chain uint64) Set {
	sets := c.sets()
	return sets[slices.IndexFunc(sets, func(set Set) bool { return slices.Contains(set.Chains, chain) })]
}

// ownerID is the chain ID in the path of the key that owns a set's contracts on L1: L1's for the first set, and else its lowest chain's.
func (c *Config) ownerID(set Set) uint64 {
	if set.Chains[0] == slices.Min(c.chainIDs()) {
		return c.l1ChainID()
	}
	return set.Chains[0]
}

func (o *Output) addSets(cfg *Config) error {
	for i, set := range cfg.sets() {
		members := map[eth.ChainID]*depset.StaticConfigDependency{}
		for _, id := range set.Chains {
			members[eth.ChainIDFromUInt64(id)] = new(depset.StaticConfigDependency)
		}
		made, err := depset.NewStaticConfigDependencySetWithMessageExpiryOverride(members, cfg.MessageExpiry) // 0 overrides nothing
		if err != nil {
			return fmt.Errorf("genesis: dependency set: %w", err)
		}
		if i == 0 {
			o.DepSet = made
			continue
		}
		for _, id := range set.Chains {
			o.OtherSets[id] = made
		}
	}
	return nil
}

// SetOf returns the dependency set of a chain.
func (o *Output) SetOf(chain uint64) *depset.StaticConfigDependencySet {
	return cmp.Or(o.OtherSets[chain], o.DepSet)
}

// SetFile is the name of the file with a chain's dependency set.
func (o *Output) SetFile(chain uint64) string {
	if o.OtherSets[chain] == nil {
		return DepSetFile
	}
	return OwnDepSetFile(chain)
}

// Sets groups some of the chains by dependency set, or all if none are given. Chains and sets are ascending.
func (o *Output) Sets(chains ...uint64) (sets [][]uint64) {
	if len(chains) == 0 {
		chains = slices.Collect(maps.Keys(o.L2))
	}
	for _, id := range slices.Sorted(slices.Values(chains)) {
		i := slices.IndexFunc(sets, depsets.MembersOf(id, o.SetOf(id)).HasAny)
		if i < 0 {
			sets = append(sets, []uint64{id})
		} else {
			sets[i] = append(sets[i], id)
		}
	}
	return sets
}

// Route is the path below op-node's RPC with the super roots of a chain's set. The first set has the root, as in every release.
func (o *Output) Route(chain uint64) string {
	if o.OtherSets[chain] == nil {
		return ""
	}
	return fmt.Sprint("/sets/", chain)
}
