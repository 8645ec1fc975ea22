// Package depsets says which chains can exchange messages. Chains of different dependency sets share slots and bundles,
// but no message between them is ever valid.
package depsets

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrApart is in every refusal of something that needs a message between two sets.
var ErrApart = errors.New("no message passes between dependency sets")

// Members are the chains of one set, ascending.
type Members []uint64

// MembersOf returns the set of a chain. The chain is alone if its configured set is nil, or does not list it.
func MembersOf(chain uint64, configured depset.DependencySet) Members {
	if configured == nil || !configured.HasChain(eth.ChainIDFromUInt64(chain)) {
		return Members{chain}
	}
	var members Members
	for _, id := range configured.Chains() {
		members = append(members, id.ToBig().Uint64())
	}
	slices.Sort(members)
	return members
}

// Has says whether a chain is a member.
func (m Members) Has(chain uint64) bool {
	_, found := slices.BinarySearch(m, chain)
	return found
}

// HasAny says whether one of the chains is a member.
func (m Members) HasAny(chains []uint64) bool { return slices.ContainsFunc(chains, m.Has) }

// String gives "{901, 902}".
func (m Members) String() string {
	ids := make([]string, len(m))
	for i, id := range m {
		ids[i] = strconv.FormatUint(id, 10)
	}
	return "{" + strings.Join(ids, ", ") + "}"
}

// Sets has the set of each sequenced chain. It has no other chains, as operators need not know the same ones.
// In the zero value no chains are apart.
type Sets map[sequence.ChainID]Members

// KnownTo returns the sets of an executor, or of its view of a slot. Other programs implement those interfaces without them.
func KnownTo(executor any) Sets {
	if knows, ok := executor.(interface{ Sets() Sets }); ok {
		return knows.Sets()
	}
	return nil
}

// Apart says whether two chains are known to be in different sets.
func (s Sets) Apart(a, b sequence.ChainID) bool {
	return s[a] != nil && s[b] != nil && !s[a].Has(uint64(b))
}

// Check returns an ErrApart that names both sets if two chains are apart.
func (s Sets) Check(a, b sequence.ChainID) error {
	if !s.Apart(a, b) {
		return nil
	}
	return fmt.Errorf("%w: chain %s is in %s, and chain %s in %s", ErrApart, a, s[a], b, s[b])
}
