package handover

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// MaxBytes bounds a file with a Handover.
const MaxBytes = 1 << 20

// Block is a block of one chain.
type Block struct {
	Number uint64      `json:"number"`
	Hash   common.Hash `json:"hash"`
	Time   uint64      `json:"timestamp"`
}

// Blocks has one block for each chain.
type Blocks map[sequence.ChainID]Block

// Chains are ascending.
func (b Blocks) Chains() []sequence.ChainID { return slices.Sorted(maps.Keys(b)) }

// Handover is the first operator's word that it has stopped for good, after these blocks.
type Handover struct {
	Set    common.Hash `json:"set"` // the ID of the set that takes over
	Blocks Blocks      `json:"blocks"`
	// IDs has the hand-over's ID at each node, by node ID. A file of v0.1.6 has none, and is valid at a node until its first void.
	IDs map[string]string `json:"ids,omitzero"`
}

// Decode reads a Handover, which must be meant for a set.
func Decode(data []byte, set *operators.Genesis) (*Handover, error) {
	h := new(Handover)
	if err := input.JSON(data, h); err != nil {
		return nil, fmt.Errorf("%w: expected what hand-over printed at the first operator", err)
	}
	if h.Set == (common.Hash{}) {
		return nil, errors.New("it names no set: expected what hand-over printed at the first operator")
	}
	return h, h.Check(set)
}

// Check says why a set cannot begin with it.
func (h *Handover) Check(set *operators.Genesis) error {
	if h.Set != set.ID() {
		return fmt.Errorf("it is for the set with the ID %s, and this node's is %s: all nodes need the same genesis file", h.Set, set.ID())
	}
	for _, id := range set.Chains {
		if h.Blocks[id].Hash == (common.Hash{}) {
			return fmt.Errorf("it has no block of chain %s: the first operator has to sequence all chains of the set", id)
		}
	}
	for _, id := range h.Blocks.Chains() {
		if !slices.Contains(set.Chains, id) {
			return fmt.Errorf("chain %s is not in the set's genesis file, and would get no more blocks", id)
		}
	}
	return nil
}
