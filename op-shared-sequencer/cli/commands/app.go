// Package commands is bin/op-shared-sequencer. The operators of a set use it beside op-node, and users
// send bundles with it.
package commands

import (
	"context"
	"io"
	"os"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"

	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	"github.com/ethereum-optimism/optimism/op-service/log/logcli"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/registrycmd"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/remote"
)

// Run runs the command and returns its exit code.
func Run(ctx context.Context, args []string, env Env) int {
	defer logqueue.Flush()
	return program.Run(ctx, newApp(env).commandLine(), args)
}

// app has what all commands use. Each command is a method.
type app struct {
	Env
	terminal *terminal
}

func newApp(env Env) *app {
	env.Out, env.Err = inert.NewWriter(env.Out), inert.NewWriter(env.Err)
	return &app{env, newTerminal(env)}
}

// newLogger has no colours, as the output would escape them.
func newLogger(to io.Writer) log.Logger {
	cfg := logcli.DefaultCLIConfig()
	cfg.Color = false
	return oplog.ToGeth(logcli.NewLogger(to, cfg))
}

func (a *app) commandLine() *cli.App {
	commands := append(remote.Commands(a.Env, a.terminal.Screen),
		a.initCommand(), a.runCommand(), a.keysCommand(), a.genesisCommand(), a.handOverCommand(), a.takeOverCommand(), a.operatorsCommand(), registrycmd.New(a.Env, a.readKey, a.support),
		a.failsafeCommand(), a.adminCommand(), a.faultProofsCommand(), a.snapshotCommand(),
		a.checkConfigCommand(), a.deployRouterCommand(), a.drillCommand(), a.auditCommand(), a.arrivalsCommand(),
	)
	line := program.New("op-shared-sequencer", "Look at a shared sequencer, send bundles to it, and run an operator of it", a.Env, commands...)
	addSettings(line.Commands, "")
	return line
}

// exists says whether a path exists. A broken link does.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
