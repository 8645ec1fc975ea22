package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/ctxinterrupt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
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
			cfg, err := configBesideNode(c, l)
			if err != nil {
				return err
			}
			opts := service.ReadOptions{Readers: c.Int(readers.Name), From: map[sequence.ChainID]string{}}
			if opts.Readers < 1 || opts.Readers > maxReaders {
				return fmt.Errorf("--%s: %d: expected 1 to %d", readers.Name, opts.Readers, maxReaders)
			}
			sources, err := chainValues(c, from.Name, "URL", cfg.Host.Chains)
			if err != nil {
				return err
			}
			for _, source := range sources {
				opts.From[source.chain] = source.value
			}
			return service.ReadMessages(ctxinterrupt.WithCancelOnInterrupt(c.Context), l, cfg, opts)
		},
	}
}
