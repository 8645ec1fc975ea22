// Package program has what the commands of op-shared-sequencer and of sharedseq have in common: the environment, flags,
// output and exit codes.
package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input/numberflag"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// Env is the environment of the command.
type Env struct {
	Out, Err io.Writer
	In       io.Reader
	Getenv   func(string) string
	Now      func() time.Time
	Version  string
}

// Main runs a command line in this process, and ends the process. A signal cancels the context.
func Main(run func(context.Context, []string, Env) int) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args, Env{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv, Now: time.Now, Version: version.String()})
	stop()
	os.Exit(code)
}

// Run runs the command and returns its exit code.
func Run(ctx context.Context, app *cli.App, args []string) int {
	err := app.RunContext(ctx, args)
	if err == nil {
		return ExitOK
	}
	code := ExitFailed
	if exit, ok := errors.AsType[*exitError](err); ok {
		if exit.err == nil {
			return exit.code
		}
		code = exit.code
	}
	fmt.Fprintln(app.ErrWriter, app.Name+":", OneLine(err))
	return code
}

// New makes a command line of commands, and adds the one for completion.
func New(name, usage string, env Env, commands ...*cli.Command) *cli.App {
	c := cli.NewApp()
	c.Name = name
	c.Usage = usage
	c.Description = "Exit codes:\n" + exitCodes
	c.Version = env.Version
	c.Writer, c.ErrWriter, c.Reader = env.Out, env.Err, env.In
	c.EnableBashCompletion = true
	c.HideHelpCommand = true
	c.ExitErrHandler = func(*cli.Context, error) {} // Run handles errors
	c.Action = noCommand
	c.Commands = append(commands, completionCommand(name))
	c.OnUsageError = explainUsage(c.Name)
	prepare(c.Commands, c.Name)
	return c
}

// prepare sets what all commands below a path have in common.
func prepare(list []*cli.Command, path string) {
	for _, c := range list {
		name := path + " " + c.Name
		c.HideHelpCommand = true
		addDir(c)
		c.Flags = numberflag.Wrap(c.Flags)
		c.OnUsageError = explainUsage(name)
		if len(c.Subcommands) > 0 {
			c.Action = noCommand
		}
		prepare(c.Subcommands, name)
	}
}

// explainUsage answers a mistake in the flags with one line, instead of the library's page of help.
func explainUsage(command string) cli.OnUsageErrorFunc {
	return func(_ *cli.Context, err error, _ bool) error { return UsageError("%w (see %s --help)", err, command) }
}

// noCommand runs if the arguments name no command, or an unknown one.
func noCommand(c *cli.Context) error {
	var names []string
	for _, sub := range c.Command.Subcommands {
		names = append(names, sub.Name)
	}
	expected := strings.Join(names, ", ")
	if c.NArg() > 0 {
		return UsageError("%q is not a command: expected one of %s", c.Args().First(), expected)
	}
	return UsageError("no command: expected one of %s", expected)
}

// Print writes a result to standard output: as JSON with --json, and otherwise with a function for people.
func (e Env) Print(c *cli.Context, result any, forPeople func(io.Writer) error) error {
	if c.Bool(JSONFlag.Name) {
		return e.PrintJSON(result)
	}
	return forPeople(e.Out)
}

// PrintJSON writes a result to standard output.
func (e Env) PrintJSON(v any) error {
	enc := json.NewEncoder(e.Out)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
