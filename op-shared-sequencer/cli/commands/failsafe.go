package commands

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// adminRPCFlag has the default port of op-node's --shared-sequencer.admin.port.
var (
	adminRPCFlag  = &cli.StringFlag{Name: "admin-rpc", Usage: "Admin RPC of the operator: op-node's --shared-sequencer.admin.addr and admin.port.", Value: "http://127.0.0.1:8571", EnvVars: envVars("admin-rpc")}
	jwtSecretFlag = &cli.PathFlag{Name: "jwt-secret", Usage: "File with the admin RPC's JWT secret: op-node's --shared-sequencer.admin.jwt-secret.", TakesFile: true, EnvVars: envVars("jwt-secret")}
)

// failsafe is the JSON that the commands print.
type failsafe struct {
	Enabled bool `json:"enabled"`
}

func (a *app) failsafeCommand() *cli.Command {
	set := func(name, usage string, on bool) *cli.Command {
		return &cli.Command{
			Name: name, Usage: usage, Flags: flagSet(adminRPCFlag, jwtSecretFlag, timeoutFlag, jsonFlag),
			Action: func(c *cli.Context) error { return a.setFailsafe(c, on) },
		}
	}
	return &cli.Command{
		Name: "failsafe", Usage: "stop the execution of messages at one operator, and resume it",
		Subcommands: []*cli.Command{
			{Name: "status", Usage: "show whether the failsafe is on. Exit code 4 if it is", Flags: flagSet(rpcFlag, timeoutFlag, jsonFlag), Action: a.showFailsafe},
			set("on", "execute no messages in the blocks that this operator leads, and refuse them in its pools", true),
			set("off", "execute messages again", false),
		},
	}
}

func (a *app) showFailsafe(c *cli.Context) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	return withClient(c, func(ctx context.Context, client *rpc.Client) error {
		on, err := client.Failsafe(ctx)
		if err != nil {
			return callError(err)
		}
		if err := a.printFailsafe(c, on); err != nil {
			return err
		}
		if on {
			return exitWith(ExitDegraded)
		}
		return nil
	})
}

func (a *app) setFailsafe(c *cli.Context, on bool) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	path := c.Path(jwtSecretFlag.Name)
	if path == "" {
		return usageError("--%s: missing: expected the file that op-node has as --shared-sequencer.admin.jwt-secret", jwtSecretFlag.Name)
	}
	secret, err := keyfile.ReadJWTSecret(path)
	if err != nil {
		return usageError("--%s: %w", jwtSecretFlag.Name, err)
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(timeoutFlag.Name))
	defer cancel()
	admin, err := rpc.DialAdmin(ctx, c.String(adminRPCFlag.Name), secret)
	if err != nil {
		return program.Exit(ExitUnreachable, fmt.Errorf("--%s: %w", adminRPCFlag.Name, err))
	}
	defer admin.Close()
	enabled, err := admin.SetFailsafe(ctx, on)
	switch {
	case errors.Is(err, rpc.ErrUnauthorized):
		return err
	case err != nil:
		return callError(fmt.Errorf("%w (op-node serves it only with --shared-sequencer.admin.addr)", err))
	case enabled != on:
		return fmt.Errorf("the failsafe was set, and is enabled=%t now: somebody else sets it too", enabled)
	}
	return a.printFailsafe(c, enabled)
}

func (a *app) printFailsafe(c *cli.Context, on bool) error {
	return a.Print(c, failsafe{on}, func(w io.Writer) error {
		text := "the failsafe is off: messages are executed"
		if on {
			text = "the failsafe is on: this operator's blocks execute no messages, until it is switched off. Other operators have their own"
		}
		_, err := fmt.Fprintln(w, text)
		return err
	})
}
