// Package chainkind says how the chains of a devnet differ from a standard rollup.
package chainkind

import (
	"fmt"
	"strings"
	"time"

	altda "github.com/ethereum-optimism/optimism/op-alt-da"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Kind is what a chain is made as. The zero value is a standard rollup.
type Kind struct {
	// AltDA is the type of the commitments that it posts to L1 in place of its batches: Generic or Keccak. Empty: it posts the batches.
	AltDA string `json:"altDA,omitempty"`
	// GasToken says that its gas is not paid in ether.
	GasToken bool `json:"gasToken,omitempty"`
}

// The types of commitments, as rollup configs name them.
const (
	Generic = altda.GenericCommitmentString
	Keccak  = altda.KeccakCommitmentString
)

// Standard says whether the chain differs in nothing.
func (k Kind) Standard() bool { return k == Kind{} }

// The words that Parse reads.
const (
	genericWord  = "alt-da"
	keccakWord   = "alt-da-keccak"
	gasTokenWord = "gas-token"
)

// String gives what Parse reads.
func (k Kind) String() string {
	var words []string
	switch k.AltDA {
	case Generic:
		words = append(words, genericWord)
	case Keccak:
		words = append(words, keccakWord)
	}
	if k.GasToken {
		words = append(words, gasTokenWord)
	}
	return strings.Join(words, "+")
}

// Example shows all that Parse reads.
const Example = "901=alt-da,902=alt-da-keccak+gas-token,903=5s"

// List has the chains that differ, by ID.
type List struct {
	Kinds      map[uint64]Kind
	BlockTimes map[uint64]uint64 // in seconds
}

// Parse reads entries that are separated by commas. Each has a chain ID, and after an = what it differs in, with + between.
func Parse(text string) (List, error) {
	list := List{Kinds: map[uint64]Kind{}, BlockTimes: map[uint64]uint64{}}
	for entry := range strings.SplitSeq(text, ",") {
		if strings.TrimSpace(entry) == "" {
			continue
		}
		if err := list.addEntry(entry); err != nil {
			return List{}, fmt.Errorf("%w: expected kinds such as %s", err, Example)
		}
	}
	return list, nil
}

func (l List) addEntry(entry string) error {
	chain, words, _ := strings.Cut(entry, "=")
	id, err := input.ParseNumber(strings.TrimSpace(chain))
	if err != nil {
		return fmt.Errorf("%q is no chain ID", chain)
	}
	for word := range strings.SplitSeq(words, "+") {
		if err := l.add(id, strings.ToLower(strings.TrimSpace(word))); err != nil {
			return fmt.Errorf("chain %d: %w", id, err)
		}
	}
	return nil
}

func (l List) add(id uint64, word string) error {
	kind := l.Kinds[id]
	switch word {
	case gasTokenWord:
		kind.GasToken = true
	case genericWord, keccakWord:
		if kind.AltDA != "" {
			return fmt.Errorf("%q is its second type of commitments", word)
		}
		kind.AltDA = Generic
		if word == keccakWord {
			kind.AltDA = Keccak
		}
	default:
		return l.addBlockTime(id, word)
	}
	l.Kinds[id] = kind
	return nil
}

func (l List) addBlockTime(id uint64, word string) error {
	blockTime, err := time.ParseDuration(word)
	if err != nil || blockTime <= 0 || blockTime%time.Second != 0 {
		return fmt.Errorf("%q is neither a kind nor a block time of whole seconds", word)
	}
	if l.BlockTimes[id] != 0 {
		return fmt.Errorf("%q is its second block time", word)
	}
	l.BlockTimes[id] = uint64(blockTime / time.Second)
	return nil
}
