package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
)

var kindsFlag = &cli.StringFlag{
	Name: "kinds", EnvVars: env("KINDS"),
	Usage: "How rollups differ from a standard one, such as " + chainkind.Example + ": Alt-DA with generic or Keccak commitments, a custom gas token, a block time. " +
		"One with Alt-DA or a gas token is alone, unless --dependency-sets names it.",
}

// readKinds refuses kinds of other chains than these.
func readKinds(c *cli.Context, chains []uint64) (chainkind.List, error) {
	list, err := chainkind.Parse(c.String(kindsFlag.Name))
	if err != nil {
		return list, fmt.Errorf("--%s: %w", kindsFlag.Name, err)
	}
	for _, id := range slices.AppendSeq(slices.Sorted(maps.Keys(list.Kinds)), maps.Keys(list.BlockTimes)) {
		if !slices.Contains(chains, id) {
			return list, fmt.Errorf("--%s: there is no chain %d: expected one of %v, or more --%s", kindsFlag.Name, id, chains, chainsFlag.Name)
		}
	}
	return list, nil
}
