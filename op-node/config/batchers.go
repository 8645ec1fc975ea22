package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// parseBatchers reads who may throttle each chain: a range stands for all chains, and <chainID>=<range> for one.
func parseBatchers(values []string, chains []uint64) (map[sequence.ChainID][]netip.Prefix, error) {
	if len(values) == 0 {
		return nil, nil
	}
	batchers := map[sequence.ChainID][]netip.Prefix{}
	for _, value := range values {
		named := chains
		if before, after, ofOne := strings.Cut(value, "="); ofOne {
			id, err := input.ParseNumber(strings.TrimSpace(before))
			if err != nil || !slices.Contains(chains, id) {
				return nil, fmt.Errorf("%.100q: expected one of the chains %v before =", value, chains)
			}
			if strings.TrimSpace(after) == "" {
				return nil, fmt.Errorf("%.100q: expected an IP address or a range after =", value)
			}
			named, value = []uint64{id}, after
		}
		ranges, err := parseRanges([]string{value})
		if err != nil {
			return nil, err
		}
		for _, id := range named {
			batchers[sequence.ChainID(id)] = append(batchers[sequence.ChainID(id)], ranges...)
		}
	}
	return batchers, nil
}
