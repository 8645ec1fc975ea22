package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/preflight"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

var (
	onlineFlag    = &cli.BoolFlag{Name: "online", Usage: "Also query L1 and the execution clients for their chain IDs, fork schedules and capabilities.", EnvVars: envVars("online")}
	replacesFlag  = &cli.StringSliceFlag{Name: "replaces", Usage: "RPC of an op-node that this one replaces, one for each chain. --online compares their rollup configs and dependency sets."}
	crossedFlag   = &cli.StringFlag{Name: "crossed", Usage: "RPC of an execution client of any chain that has crossed Lagoon with the same release, such as your testnet. --online compares op-node's Lagoon bundle with that chain's."}
	crossedAtFlag = &cli.Uint64Flag{Name: "crossed-at", Usage: "Lagoon's time on the chain of --crossed.", DefaultText: "the Superchain Registry's"}
	portsFlag     = &cli.BoolFlag{Name: "ports", Usage: "Also check that the ports are free. Switch it off if op-node runs.", Value: true, EnvVars: envVars("ports")}
	envFileFlag   = &cli.PathFlag{Name: "env-file", Usage: "File with op-node's environment, as its systemd unit reads it.", TakesFile: true}
	pidFlag       = &cli.IntFlag{Name: "pid", Usage: "Check the flags and environment of the running op-node with this process ID. In its container it is 1. Ports are not checked."}
)

func (a *app) checkConfigCommand() *cli.Command {
	return &cli.Command{
		Name: "check-config", Usage: "validate op-node's flags and environment without starting it", ArgsUsage: "-- <op-node's flags>",
		Description: "It prints a line for each mistake, each warning, and each thing that it could not check. It writes nothing to the disk. Exit code 1 if there are mistakes.",
		Flags:       flagSet(onlineFlag, replacesFlag, crossedFlag, crossedAtFlag, portsFlag, program.DirFlag(), envFileFlag, pidFlag, timeoutFlag, jsonFlag), Action: a.checkConfig,
	}
}

func (a *app) checkConfig(c *cli.Context) error {
	if err := checkInstalled(c); err != nil {
		return err
	}
	args, ports := c.Args().Slice(), c.Bool(portsFlag.Name)
	if c.IsSet(pidFlag.Name) {
		if len(args) > 0 {
			return usageError("flags after -- and --%s: only one of them says what to check", pidFlag.Name)
		}
		var err error
		if args, err = adopt(c.Int(pidFlag.Name)); err != nil {
			return err
		}
		ports = false
	}
	opts := preflight.Options{Online: c.Bool(onlineFlag.Name), Ports: ports, Timeout: c.Duration(timeoutFlag.Name), Getenv: a.Getenv}
	opts.Replaces = c.StringSlice(replacesFlag.Name)
	if len(opts.Replaces) > 0 && !opts.Online {
		return usageError("--%s needs --%s", replacesFlag.Name, onlineFlag.Name)
	}
	opts.Crossed, opts.CrossedAt = c.String(crossedFlag.Name), c.Uint64(crossedAtFlag.Name)
	if opts.Crossed != "" && !opts.Online {
		return usageError("--%s needs --%s", crossedFlag.Name, onlineFlag.Name)
	}
	var found []preflight.Finding
	if c.IsSet(envFileFlag.Name) {
		path := c.Path(envFileFlag.Name)
		file, err := loadEnv(path)
		if err != nil {
			return fmt.Errorf("--%s: %w", envFileFlag.Name, err)
		}
		opts.Getenv = os.Getenv
		opts.ClientsDir = filepath.Dir(path)
		opts.Variables = file.Names()
		if strings.Contains(file.String(), "\r") {
			found = append(found, preflight.Finding{Warning: true, Text: path + " has CRLF line endings, which systemd reads and a shell does not: save it with LF before you source it"})
		}
	}
	found = append(found, preflight.Check(c.Context, args, opts)...)
	if !opts.Online {
		found = append(found, preflight.Finding{Fine: true, Unchecked: true, Text: "L1, the clients, the other operators and fault proofs: add --" + onlineFlag.Name})
	}
	mistakes := slices.ContainsFunc(found, isMistake)
	wrong := slices.DeleteFunc(append([]preflight.Finding{}, found...), func(f preflight.Finding) bool { return f.Fine })
	if err := a.Print(c, wrong, func(w io.Writer) error { // scripts take an empty list for a good configuration
		for _, f := range found {
			printFinding(w, f)
		}
		if !mistakes {
			fmt.Fprintln(w, "ok       op-node can start with this")
		}
		return nil
	}); err != nil {
		return err
	}
	for _, f := range found {
		if f.Unchecked && c.Bool(jsonFlag.Name) {
			fmt.Fprintln(c.App.ErrWriter, label(f), f.Text)
		}
	}
	if mistakes {
		return exitWith(ExitFailed)
	}
	return nil
}

func isMistake(f preflight.Finding) bool { return !f.Warning && !f.Fine }

func printFinding(w io.Writer, f preflight.Finding) { fmt.Fprintf(w, "%-8s %s\n", label(f), f.Text) }

// label begins a finding's line.
func label(f preflight.Finding) string {
	switch {
	case f.Unchecked:
		return "not checked:"
	case f.Fine:
		return "ok"
	case f.Warning:
		return "warning"
	default:
		return "error"
	}
}

// checkInstalled has the settings in --dir checked, unless the caller has given others. If their node runs, it has its ports.
func checkInstalled(c *cli.Context) error {
	given := c.IsSet(envFileFlag.Name)
	if err := findSettings(c, c.Args().Slice()); err != nil || given || !c.IsSet(envFileFlag.Name) {
		return err
	}
	s, err := readSettings(c.Path(dirFlag))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(timeoutFlag.Name))
	defer cancel()
	node := upgrades.Endpoint{URL: installed.Node.URL(s.env)}
	if !c.IsSet(portsFlag.Name) && node.Call(ctx, nil, "heartbeat_check") == nil {
		return c.Set(portsFlag.Name, "false")
	}
	return nil
}

// findSettings points --env-file at the settings in --dir, unless the caller has given others. args are flags of op-node.
func findSettings(c *cli.Context, args []string) error {
	s, err := readSettings(c.Path(dirFlag))
	getenv := os.Getenv
	if c.IsSet(dirFlag) { // the shell may have the variables of another node
		getenv = func(string) string { return "" }
	}
	chains, _, _ := flags.ChainIDs(append([]string{"op-node"}, args...), getenv)
	switch {
	case c.IsSet(envFileFlag.Name), c.IsSet(pidFlag.Name), len(chains) > 0, !c.IsSet(dirFlag) && !exists(s.file()):
		return nil
	case err != nil:
		return usageError("--%s: %w: expected settings of init that this user may read", dirFlag, err)
	}
	return c.Set(envFileFlag.Name, s.file())
}

// loadEnv puts a file's variables into the environment, where op-node's flags look for them.
func loadEnv(path string) (*envfile.File, error) {
	file, err := envfile.Load(path)
	if err != nil {
		return nil, err
	}
	for name, value := range file.Values() {
		err = errors.Join(err, os.Setenv(name, value))
	}
	return file, err
}

// adopt takes over the environment and the working directory of a running op-node. It returns the flags
// that op-node was started with.
func adopt(pid int) ([]string, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return nil, fmt.Errorf("process %d: %w", pid, err)
	}
	// procfs would drop empty arguments at the end.
	line, err1 := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	environ, err2 := p.Environ()
	dir, err3 := p.Cwd()
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, fmt.Errorf("flags and environment of process %d: %w", pid, err)
	}
	args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	if name := filepath.Base(args[0]); name != "op-node" {
		return nil, fmt.Errorf("process %d is %q: expected op-node; give its flags after --", pid, name)
	}
	os.Clearenv()
	for _, kv := range environ {
		if name, value, ok := strings.Cut(kv, "="); ok {
			if err := os.Setenv(name, value); err != nil {
				return nil, fmt.Errorf("environment variable %s of process %d: %w", name, pid, err)
			}
		}
	}
	if err := os.Chdir(dir); err != nil {
		return nil, fmt.Errorf("working directory of process %d: %w", pid, err)
	}
	return args[1:], nil
}
