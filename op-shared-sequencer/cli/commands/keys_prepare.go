package commands

import (
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/setup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

func (a *app) prepareCommand() *cli.Command {
	return &cli.Command{
		Name: "prepare", Usage: "for the Helm chart: make a node's keys on its volume unless they are there, and print its card", Action: a.prepareKeys,
		Flags: flagSet(
			&cli.PathFlag{Name: "state-dir", Usage: "The node's volume."},
			&cli.PathFlag{Name: "dir", Usage: "Directory in memory for the secrets of one pod."},
			&cli.StringFlag{Name: "node", Usage: "ID of the node whose volume this has to be."},
			&cli.StringFlag{Name: "chains", Usage: "IDs of the chains, in the order of their ports."},
			&cli.StringFlag{Name: "host", Usage: "Name or IP address at which other operators reach this one."},
			&cli.BoolFlag{Name: "follower", Usage: "Instead of --host: it is a chain owner's follower."},
			&cli.StringSliceFlag{Name: "listen", Usage: "Ports for the card, as for init."},
			&cli.PathFlag{Name: "signers", Usage: "File that names remote keys, as for init.", TakesFile: true},
			&cli.PathFlag{Name: "geth-settings", Usage: "Directory with op-node.env and any op-geth-<chain>.toml. The pod gets those files with op-node's fork times."},
			passwordFlag, lightFlag,
		),
	}
}

func (a *app) prepareKeys(c *cli.Context) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	ids, err := input.ParseNumbers(c.String("chains"))
	if err != nil {
		return usageError("--chains: %w", err)
	}
	if len(ids) == 0 || c.Path("dir") == "" || c.Path("state-dir") == "" || c.Bool("follower") == (c.String("host") != "") {
		return usageError("a flag is missing: expected --chains, --dir, --state-dir, and either --host or --follower")
	}
	p, err := a.protection(c)
	if err != nil {
		return err
	}
	plan := setup.Plan{
		Listen: c.StringSlice("listen"), Signers: c.Path("signers"), From: c.Path("geth-settings"),
		Set: &setup.Set{Host: c.String("host"), Follower: c.Bool("follower"), Password: p.Password, Cost: p.Cost},
	}
	for _, id := range ids {
		plan.Chains = append(plan.Chains, setup.Chain{ID: id})
	}
	if plan.Layout, err = setup.NewLayout(c.Path("dir"), c.Path("state-dir")); err != nil {
		return err
	}
	return setup.PrepareVolume(plan, c.String("node"), a.Out)
}
