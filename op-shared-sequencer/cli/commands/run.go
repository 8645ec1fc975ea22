package commands

import (
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/setup"
)

var runDirFlag = &cli.PathFlag{Name: "dir", Usage: "Directory that init --dir wrote.", EnvVars: envVars("dir")}

func (a *app) runCommand() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "run an operator without systemd: its execution clients and its op-node, until it is interrupted",
		Description: "If one program exits, it stops the others and exits with code 1.",
		Flags:       flagSet(runDirFlag), Action: a.runOperator,
	}
}

func (a *app) runOperator(c *cli.Context) error {
	if err := requirePaths(c, runDirFlag); err != nil {
		return err
	}
	layout, err := setup.NewLayout(c.Path(runDirFlag.Name), "")
	if err != nil {
		return err
	}
	return layout.Start(c.Context, a.Out)
}
