package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/statefile"
)

var archiveFlag = &cli.BoolFlag{Name: "archive", EnvVars: env("ARCHIVE"), Value: true, Usage: "Keep the state of every block. With false, a new devnet's op-geths prune as an operator's do."}

var stateFlag = &cli.StringSliceFlag{
	Name: "state", EnvVars: env("STATE"),
	Usage: "State file of anvil or forge that a new devnet starts from: <chain>=<file>, or <file> for all rollups.",
}

// readState returns the accounts that each chain starts with.
func readState(c *cli.Context, chains []uint64) (map[uint64]types.GenesisAlloc, error) {
	out := map[uint64]types.GenesisAlloc{}
	for _, path := range c.StringSlice(stateFlag.Name) {
		ids := chains
		chain, file, named := strings.Cut(path, "=")
		if id, err := strconv.ParseUint(chain, 10, 64); named && err == nil {
			if !slices.Contains(chains, id) {
				return nil, fmt.Errorf("--%s: chain %d: expected one of %v", stateFlag.Name, id, chains)
			}
			ids, path = []uint64{id}, file
		}
		accounts, err := statefile.Read(path)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", stateFlag.Name, err)
		}
		for _, id := range ids {
			if out[id] != nil {
				return nil, fmt.Errorf("--%s: two files for chain %d: expected at most one", stateFlag.Name, id)
			}
			out[id] = accounts
		}
	}
	return out, nil
}
