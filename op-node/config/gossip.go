package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/gossipkey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// readGossipKeys reads the keys that sign gossiped blocks from files, also for chains that are not sequenced.
func (c *Config) readGossipKeys(ctx *cli.Context) (errs []error) {
	name := flags.GossipKeyFile.Name
	var chains []sequence.ChainID
	for _, id := range c.Host.Chains {
		chains = append(chains, sequence.ChainID(id))
	}
	files, err := byChain(ctx, name, chains)
	if err != nil {
		return []error{err}
	}
	for _, id := range slices.Sorted(maps.Keys(files)) {
		n := c.Nodes[id.ID()]
		if n == nil {
			continue // its own mistakes are reported already
		}
		if n.P2PSigner != nil {
			errs = append(errs, fmt.Errorf("--%s: chain %s: it has a key or a signer by its vn.%s.* flags too: expected one of them", name, id, id))
			continue
		}
		signer, err := gossipkey.Open(files[id], c.SharedSequencer.Agreement.Password, clock.SystemClock)
		if errors.Is(err, keyfile.ErrProtected) {
			err = fmt.Errorf("%w: expected --%s", err, flags.OperatorPasswordFile.Name)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("--%s: chain %s: %w", name, id, err))
			continue
		}
		n.P2PSigner = signer
	}
	return errs
}
