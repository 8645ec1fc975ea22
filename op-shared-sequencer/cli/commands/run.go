package commands

import (
	"io"
	"os"
	"syscall"

	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/setup"
)

var runDirFlag = &cli.PathFlag{Name: "dir", Usage: "Directory that init --dir wrote.", EnvVars: envVars("dir")}

// runRethFlag is for the unit op-reth@, so that it starts the client as run does.
var runRethFlag = &cli.PathFlag{Name: "op-reth-script", Usage: "Become the op-reth of this script, and run nothing else.", Hidden: true}

func (a *app) runCommand() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "run an operator without systemd: its execution clients and its op-node, until it is interrupted",
		Description: "If one program exits, it stops the others and exits with code 1.",
		Flags:       flagSet(runDirFlag, runRethFlag), Action: a.runOperator,
	}
}

func (a *app) runOperator(c *cli.Context) error {
	if script := c.Path(runRethFlag.Name); script != "" {
		command, err := reth.Command(script)
		if err != nil {
			return err
		}
		return syscall.Exec(command[0], command, os.Environ())
	}
	if err := requirePaths(c, runDirFlag); err != nil {
		return err
	}
	layout, err := setup.NewLayout(c.Path(runDirFlag.Name), "")
	if err != nil {
		return err
	}
	c.App.ErrWriter = queued(a.Err) // or a failure might not end the process
	return layout.Start(c.Context, queued(a.Out))
}

// queued keeps the supervisor from waiting for the reader of its output.
func queued(out io.Writer) io.Writer { return inert.NewWriter(logqueue.NewPlain(inert.Raw(out))) }
