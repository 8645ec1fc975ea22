package network

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	opservice "github.com/ethereum-optimism/optimism/op-service"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// Command is how a program is started. Its methods take the names of flags without dashes, and change no file.
type Command struct {
	Env  map[string]string // the settings of op-node, op-geth and op-batcher
	Args []string          // those of op-reth
	// Prepare has the arguments of a run that must precede the first start. It may be empty.
	Prepare []string

	variable func(flag string) string // nil: settings are arguments
}

func readEnv(path string, variable func(string) string) (*Command, error) {
	env, err := envfile.Read(path)
	return &Command{Env: env, variable: variable}, err
}

func prefixed(prefix string) func(string) string {
	return func(flag string) string { return opservice.FlagNameToEnvVarName(flag, prefix) }
}

func nodeVariable(chains []uint64) func(string) string {
	variables := map[string][]string{}
	for _, f := range flags.All(chains) {
		variables[f.Names()[0]] = f.(cli.DocGenerationFlag).GetEnvVars()
	}
	return func(flag string) string {
		if len(variables[flag]) == 0 {
			panic("op-node has no variable for --" + flag)
		}
		return variables[flag][0]
	}
}

// readScript takes the flags of op-reth from init's script, which has a line for each.
func readScript(path string) (*Command, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	c := &Command{Args: []string{"node"}}
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "  -") {
			continue
		}
		arg := strings.TrimSuffix(line[2:], " \\\n")
		if name, quoted, ok := strings.Cut(arg, "="); ok {
			f, err := envfile.Parse("value=" + quoted)
			if err != nil {
				return nil, fmt.Errorf("%s: %s: %w", path, name, err)
			}
			arg = name + "=" + f.Values()["value"]
		}
		c.Args = append(c.Args, arg)
	}
	return c, nil
}

// Get is empty for a flag that is not set.
func (c *Command) Get(flag string) string {
	if c.variable != nil {
		return c.Env[c.variable(flag)]
	}
	for _, arg := range c.Args {
		if value, ok := strings.CutPrefix(arg, "--"+flag+"="); ok {
			return value
		}
	}
	return ""
}

// Set adds a flag, or changes its value.
func (c *Command) Set(flag string, value any) *Command {
	if c.variable != nil {
		c.Env[c.variable(flag)] = fmt.Sprint(value)
	} else if c.Unset(flag); value == true {
		c.Args = append(c.Args, "--"+flag)
	} else {
		c.Args = append(c.Args, fmt.Sprintf("--%s=%v", flag, value))
	}
	return c
}

// Unset removes those of some flags that are set.
func (c *Command) Unset(flags ...string) {
	for _, flag := range flags {
		if c.variable != nil {
			delete(c.Env, c.variable(flag))
		}
		c.Args = slices.DeleteFunc(c.Args, func(arg string) bool { return strings.HasPrefix(arg+"=", "--"+flag+"=") })
	}
}

// Replace takes pairs of old and new text, as strings.NewReplacer does. With it, paths move into a container.
func (c *Command) Replace(pairs ...string) {
	r := strings.NewReplacer(pairs...)
	for name, value := range c.Env {
		c.Env[name] = r.Replace(value)
	}
	for _, args := range [][]string{c.Args, c.Prepare} {
		for i, arg := range args {
			args[i] = r.Replace(arg)
		}
	}
}

// Cmd runs a program with these settings, and with further arguments.
func (c *Command) Cmd(ctx context.Context, program string, more ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, slices.Concat(c.Args, more)...)
	cmd.Env = os.Environ()
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		cmd.Env = append(cmd.Env, name+"="+c.Env[name])
	}
	return cmd
}

// RunPrepare does nothing if there is no Prepare.
func (c *Command) RunPrepare(ctx context.Context, program string) error {
	if len(c.Prepare) == 0 {
		return nil
	}
	if out, err := c.Cmd(ctx, program, c.Prepare...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(c.Prepare, " "), err, out)
	}
	return nil
}
