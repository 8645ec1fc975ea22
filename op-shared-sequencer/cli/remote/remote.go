// Package remote has the commands that need only an operator's public RPC: status, leaders, bundle, certificate, intent,
// call and trace. They are all of sharedseq, which `go install` builds, so nothing that this package imports may need
// op-geth or optimism.
package remote

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

// app has what all commands use. Each command is a method.
type app struct {
	program.Env
	screen *program.Screen
}

// Commands returns the commands, for a command line that has more.
func Commands(env program.Env, screen *program.Screen) []*cli.Command {
	a := &app{env, screen}
	return []*cli.Command{a.statusCommand(), a.leadersCommand(), a.bundleCommand(), a.certificateCommand(), a.intentCommand(), a.callCommand(), a.traceCommand()}
}

// Run runs sharedseq and returns its exit code.
func Run(ctx context.Context, args []string, env program.Env) int {
	env.Out, env.Err = inert.NewWriter(env.Out), inert.NewWriter(env.Err)
	c := program.New("sharedseq", "Look at a shared sequencer, and send bundles and intents to it", env, Commands(env, program.NewScreen(env))...)
	unknown := c.Action
	c.Action = func(c *cli.Context) error {
		return fmt.Errorf("%w; audit and the commands of operators are in op-shared-sequencer, from a release or `make install`", unknown(c))
	}
	return program.Run(ctx, c, args)
}
