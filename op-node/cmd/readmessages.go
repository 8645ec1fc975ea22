package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/ctxinterrupt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const maxReaders = 256

// readMessagesCommand follows op-node's own flags, so that it fills the directories with which op-node will start.
func readMessagesCommand() *cli.Command {
	readers := &cli.IntFlag{Name: "readers", Value: 16, Usage: "Blocks to read at a time, for each chain."}
	from := &cli.StringSliceFlag{Name: "from", Usage: "<chainID>=<URL> of the RPC of a node that you trust, for receipts that the chain's own client has pruned."}
	return &cli.Command{
		Name: "read-messages", Usage: "Indexes the messages that have not expired, while another op-node still drives the clients",
		UsageText: "op-node <its flags> read-messages [options]", Flags: []cli.Flag{readers, from},
		Action: func(c *cli.Context) error {
			l := newLogger(c.Lineage()[1])
			cfg, err := config.FromCLI(c, l)
			if err != nil {
				return err
			}
			opts := service.ReadOptions{Readers: c.Int(readers.Name), From: map[sequence.ChainID]string{}}
			if opts.Readers < 1 || opts.Readers > maxReaders {
				return fmt.Errorf("--%s: %d: expected 1 to %d", readers.Name, opts.Readers, maxReaders)
			}
			for i, v := range c.StringSlice(from.Name) {
				key, url, _ := strings.Cut(v, "=")
				id, err := input.ParseNumber(key)
				if err != nil || url == "" || !slices.Contains(cfg.Host.Chains, id) { // the URL may have credentials
					return fmt.Errorf("--%s: value %d: expected <chainID>=<URL>, with one of the chains %v", from.Name, i+1, cfg.Host.Chains)
				}
				opts.From[sequence.ChainID(id)] = url
			}
			return service.ReadMessages(ctxinterrupt.WithCancelOnInterrupt(c.Context), l, cfg, opts)
		},
	}
}
