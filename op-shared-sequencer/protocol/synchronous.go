package protocol

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// SyncChains names the parameter by which chains opt in to synchronous calls.
const SyncChains = "sync-chains"

// ChainList returns the canonical text of a list of chains: decimal, ascending, and separated by commas.
func ChainList[ID ~uint64](ids []ID) string {
	var parts []string
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		parts = append(parts, strconv.FormatUint(uint64(id), 10))
	}
	return strings.Join(parts, ",")
}

// ParseChainList reads chain IDs in any order, separated by commas or spaces, and returns their canonical text.
func ParseChainList(text string) (string, error) {
	ids, err := input.ParseNumbers(strings.Join(strings.FieldsFunc(input.Unquote(text), unicode.IsSpace), ","))
	if err != nil {
		return "", err
	}
	if slices.Contains(ids, 0) {
		return "", errors.New("0 is no chain: expected chain IDs such as 901,902, or an empty value for none")
	}
	list := ChainList(ids)
	if len(list) > maxTextBytes { // announcements repeat it
		return "", fmt.Errorf("the list has %d characters: expected at most %d", len(list), maxTextBytes)
	}
	return list, nil
}

// Synchronous returns the chains that have opted in to synchronous calls, ascending.
func (p Params) Synchronous() []uint64 {
	ids, _ := input.ParseNumbers(p.SyncChains) // Check refuses a list that has an error
	return ids
}

func (p Params) checkSyncChains() error {
	list, err := ParseChainList(p.SyncChains)
	if err != nil {
		return fmt.Errorf("%s: %w", SyncChains, err)
	}
	if list != p.SyncChains {
		return fmt.Errorf("%s is %.140q: expected %q", SyncChains, p.SyncChains, list)
	}
	return nil
}
