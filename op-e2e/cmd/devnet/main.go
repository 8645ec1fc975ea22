// Command devnet runs the whole system on one machine.
//
//	devnet up    runs it until it is interrupted
//	devnet dev   runs rollups for tests, which mine on demand
//	devnet demo  runs it, shows atomic bundles over two rollups, and reports
//	devnet drill kills leaders of four operators, and reports what users notice
//	devnet judge sends valid and invalid messages, and compares with op-supernode
//	devnet chaos injects faults from a seed, and compares with upstream's sequencer
//	devnet compose brings one up in containers, checks and changes it
//	devnet l1    runs its L1 alone
//	devnet genesis, batcher, bundle  are what an operator's own programs are tried with
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input/numberflag"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

func main() {
	service.KeepConnections()
	http.DefaultTransport.(*http.Transport).DisableCompression = true // all services are near, and gzip costs them more than most answers
	go miner.PaceCollector(512<<20, 100)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// A second signal ends the process at once.
	context.AfterFunc(ctx, stop)
	if err := newApp(os.Stdout).RunContext(ctx, os.Args); err != nil {
		logqueue.Fail()
		fmt.Fprintln(inert.NewWriter(os.Stderr), "devnet: "+oneLine(err))
		os.Exit(1)
	}
	logqueue.Flush()
}

// serviceLog is the log of services that run in this process. It writes to a result of logqueue.NewPlain.
func serviceLog(out io.Writer, level slog.Level) log.Logger {
	return log.NewLogger(logqueue.FlushOnCrit(log.NewTerminalHandlerWithLevel(out, level, false)))
}

// tools are the commands that do more than run a devnet.
var tools []*cli.Command

// expected lists the commands for people.
func expected(app *cli.App) string {
	var names []string
	for _, c := range app.VisibleCommands() {
		if c.Name != "help" {
			names = append(names, c.Name)
		}
	}
	return "expected " + strings.Join(names[:len(names)-1], ", ") + " or " + names[len(names)-1]
}

func newApp(out io.Writer) *cli.App {
	app := cli.NewApp()
	app.Name = "devnet"
	app.Usage = "two or more rollups with one shared sequencer, on one machine"
	app.Writer, app.ErrWriter = out, io.Discard
	app.Version = version.String()
	// One line instead of the help text: main prints it.
	usage := func(_ *cli.Context, err error, _ bool) error { return err }
	app.OnUsageError = usage
	app.ExitErrHandler = func(*cli.Context, error) {}
	app.Action = func(c *cli.Context) error {
		if c.NArg() > 0 {
			return fmt.Errorf("%q is not a command: %s", c.Args().First(), expected(app))
		}
		return errors.New("no command: " + expected(app))
	}
	app.Commands = []*cli.Command{
		{Name: "up", Usage: "run the devnet until it is interrupted", Flags: upFlags, Action: up, OnUsageError: usage},
		fundCommand,
		reorgCommand,
		{Name: "demo", Usage: "run the devnet, show atomic bundles, report, and end", Flags: demoFlags, Action: demo, OnUsageError: usage},
	}
	// Not for people: `up --separate` starts it.
	app.Commands = append(app.Commands, &cli.Command{Name: "operator", Hidden: true, Usage: "be one operator of a devnet that runs", Flags: operatorFlags, Action: operator, OnUsageError: usage})
	app.Commands = slices.Concat(app.Commands, tools, []*cli.Command{l1Command}, trialCommands)
	for _, top := range app.Commands {
		for _, c := range append([]*cli.Command{top}, top.Subcommands...) {
			c.HideHelpCommand, c.OnUsageError, c.Flags = true, usage, numberflag.Wrap(c.Flags)
			if c.ArgsUsage == "" && len(c.Subcommands) == 0 {
				c.Before = noArguments
			}
		}
	}
	return app
}

func noArguments(c *cli.Context) error {
	if c.NArg() > 0 {
		return fmt.Errorf("%q is not a flag: expected only flags", c.Args().First())
	}
	return nil
}

// oneLine puts joined errors into one line.
func oneLine(err error) string {
	var parts []string
	for _, l := range strings.Split(err.Error(), "\n") {
		if l = strings.TrimSpace(l); l != "" {
			parts = append(parts, l)
		}
	}
	return strings.Join(parts, "; ")
}
