// Package contradiction records where L1 has overruled the operators: derivation made another block in the place of an
// agreed one that was still valid. Either the batcher key signed other batches, or the sequencing window expired.
// Unlike an L1 reorg this hits one chain alone, so it splits cross-chain bundles.
package contradiction

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Contradiction is a run of one chain's agreed blocks that L1 has replaced.
type Contradiction struct {
	Chain   sequence.ChainID `json:"chainId"`
	Seen    time.Time        `json:"seen"`
	Parent  eth.BlockID      `json:"parent"`  // the last block that L1 and the operators have in common
	Derived eth.BlockID      `json:"derived"` // L1's block on it
	L1      eth.BlockID      `json:"l1"`      // the L1 block that it was derived from
	// From and To are the slots of the first and the last replaced block.
	From sequence.Slot `json:"from"`
	To   sequence.Slot `json:"to"`
	// Last is the last replaced block. Its hash is zero if its seal was deferred.
	Last eth.BlockID `json:"last"`
	// Split are the cross-chain bundles in the replaced blocks. Read and Recent leave out those that lost their blocks on
	// all chains.
	Split []Bundle `json:"split"`
}

// Bundle is an execution of a cross-chain bundle.
type Bundle struct {
	Hash   common.Hash        `json:"hash"`
	Slot   sequence.Slot      `json:"slot"`
	Chains []sequence.ChainID `json:"chainIds"`
}

// Blocks is the number of agreed blocks that were replaced.
func (c *Contradiction) Blocks() uint64 { return c.Last.Number - c.Parent.Number }

// extend adds an agreed slot if its block continues the replaced ones, and says whether it does.
func (c *Contradiction) extend(slot []*sequence.Subblock) bool {
	o := slot[0].Opening(c.Chain)
	if o.Chain != c.Chain || o.ParentNumber != c.Last.Number || o.Parent() == c.Derived {
		return false
	}
	if c.Last.Hash != (common.Hash{}) && c.Last.Hash != o.ParentHash {
		return false
	}
	seal, _ := slot[len(slot)-1].Seal(c.Chain)
	c.Last = eth.BlockID{Hash: seal.BlockHash, Number: o.ParentNumber + 1}
	c.To = slot[0].Slot
	for _, sub := range slot {
		for steps := range sub.Bundles() {
			if chains := sequence.ChainsOf(steps); len(chains) > 1 && slices.Contains(chains, c.Chain) {
				c.Split = append(c.Split, Bundle{Hash: steps[0].Bundle, Slot: sub.Slot, Chains: chains})
			}
		}
	}
	return true
}

// withoutWhollyLost returns copies without the bundles that no chain has kept: those are undone, not split.
func withoutWhollyLost(all []*Contradiction) []Contradiction {
	type part struct {
		bundle common.Hash
		slot   sequence.Slot
		chain  sequence.ChainID
	}
	lost := map[part]bool{}
	for _, c := range all {
		for _, b := range c.Split {
			lost[part{b.Hash, b.Slot, c.Chain}] = true
		}
	}
	out := make([]Contradiction, len(all))
	for i, c := range all {
		out[i] = *c
		out[i].Split = []Bundle{}
		for _, b := range c.Split {
			if slices.ContainsFunc(b.Chains, func(id sequence.ChainID) bool { return !lost[part{b.Hash, b.Slot, id}] }) {
				out[i].Split = append(out[i].Split, b)
			}
		}
	}
	return out
}

// Summary adds up one chain's contradictions.
type Summary struct {
	First  Contradiction
	Blocks uint64
	Split  []common.Hash // each bundle once
}

// Summarize returns a summary for each chain that has contradictions. They must be ordered by time.
func Summarize(all []Contradiction) map[sequence.ChainID]Summary {
	out := map[sequence.ChainID]Summary{}
	for _, c := range all {
		s, ok := out[c.Chain]
		if !ok {
			s.First = c
		}
		s.Blocks += c.Blocks()
		for _, b := range c.Split {
			s.Split = append(s.Split, b.Hash)
		}
		out[c.Chain] = s
	}
	for id, s := range out {
		slices.SortFunc(s.Split, common.Hash.Cmp)
		s.Split = slices.Compact(s.Split)
		out[id] = s
	}
	return out
}

// maxNamed is how many bundles a summary's text names.
const maxNamed = 5

func (s Summary) String() string {
	var b strings.Builder
	c := &s.First
	fmt.Fprintf(&b, "chain %s: L1 contradicts %d agreed blocks, from block %d on (L1 block %d, seen %s): the batcher key posted other blocks, or the sequencing window expired. Split bundles: %d",
		c.Chain, s.Blocks, c.Derived.Number, c.L1.Number, c.Seen.UTC().Format("2006-01-02 15:04:05 UTC"), len(s.Split))
	for _, hash := range s.Split[:min(len(s.Split), maxNamed)] {
		fmt.Fprintf(&b, ", %s", hash)
	}
	if len(s.Split) > maxNamed {
		b.WriteString(", … (op-shared-sequencer audit --json lists all)")
	}
	return b.String()
}
