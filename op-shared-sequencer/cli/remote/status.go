package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

var (
	watchFlag    = &cli.BoolFlag{Name: "watch", Usage: "Repeat it until it is interrupted. A terminal is redrawn, other output has a line for each change (with --json a JSON object).", EnvVars: program.EnvVars("watch")}
	intervalFlag = &cli.DurationFlag{Name: "interval", Usage: "How often --watch asks.", Value: time.Second, EnvVars: program.EnvVars("interval")}
	MaxLagFlag   = &cli.DurationFlag{Name: "max-lag", Usage: "The set is degraded if a chain's unsafe head is older than this. 0: never.", Value: health.DefaultLag, EnvVars: program.EnvVars("max-lag")}
	MaxSafeFlag  = &cli.DurationFlag{Name: "max-safe-lag", Usage: "The set is degraded if a chain's cross-safe head is older than this. 0: never.", DefaultText: "op-node's --shared-sequencer.status.max-safe-lag", Value: health.NodesSafeLag, EnvVars: program.EnvVars("max-safe-lag")}
	turnsFlag    = &cli.Uint64Flag{Name: "turns", Usage: "How many of the next leaders are shown.", Value: 4, EnvVars: program.EnvVars("turns")}
)

func (a *app) statusCommand() *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "show slots, leaders, chains, bundles, operators and problems",
		Description: "Exit code 0 if healthy, 3 if the operator is unreachable, 4 if degraded, 9 if the operator was removed from the set.",
		Flags:       program.FlagSet(program.RPCFlag, program.NodeRPCFlag, program.TimeoutFlag, program.JSONFlag, watchFlag, intervalFlag, MaxLagFlag, MaxSafeFlag, turnsFlag),
		Action:      a.status,
	}
}

func (a *app) status(c *cli.Context) error {
	if err := program.OnlyFlags(c); err != nil {
		return err
	}
	if c.Duration(intervalFlag.Name) <= 0 {
		return program.UsageError("--%s: %s: expected more than zero", intervalFlag.Name, c.Duration(intervalFlag.Name))
	}
	if _, err := turnCount(c, turnsFlag); err != nil {
		return err
	}
	operator, err := program.Dial(c.Context, c, client.Dial)
	if err != nil {
		return err
	}
	defer operator.Close()
	take := Taker(c, operator, a.Now)
	if c.Bool(watchFlag.Name) {
		return a.watch(c, take)
	}
	o, err := take(c.Context)
	if err != nil {
		return program.CallError(err)
	}
	if err := a.Print(c, o, func(w io.Writer) error { return o.Write(w, a.screen.Style()) }); err != nil {
		return err
	}
	switch {
	case o.Agreement != nil && o.Agreement.Removed:
		return program.ExitWith(program.ExitRemoved)
	case !o.Healthy:
		return program.ExitWith(program.ExitDegraded)
	}
	return nil
}

// turnCount reads a number of turns that the RPC accepts.
func turnCount(c *cli.Context, flag *cli.Uint64Flag) (uint64, error) {
	n := c.Uint64(flag.Name)
	if n == 0 || n > client.MaxTurns {
		return 0, program.UsageError("--%s: %d: expected 1 to %d", flag.Name, n, client.MaxTurns)
	}
	return n, nil
}

// TakeFunc asks the operator for an overview.
type TakeFunc func(context.Context) (*overview.Overview, error)

// Taker makes overviews as the flags ask for. --timeout limits each of them.
func Taker(c *cli.Context, operator *client.Client, now func() time.Time) TakeFunc {
	timeout := c.Duration(program.TimeoutFlag.Name)
	taker := &overview.Taker{
		Sequencer: operator, Turns: c.Uint64(turnsFlag.Name), Now: now,
		Limits: overview.Limits{Lag: c.Duration(MaxLagFlag.Name), SafeLag: c.Duration(MaxSafeFlag.Name)},
	}
	if url := c.String(program.NodeRPCFlag.Name); url != "" {
		taker.Node = overview.NewRPC(url, timeout)
	}
	return func(ctx context.Context) (*overview.Overview, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return taker.Take(ctx)
	}
}

// watch repeats the overview until the context ends, also while the operator does not answer.
func (a *app) watch(c *cli.Context, take TakeFunc) error {
	// show receives the overview, or nil and the error in line.
	var show func(o *overview.Overview, line string) error
	onlyChanges := true
	switch {
	case c.Bool(program.JSONFlag.Name):
		show = a.showObject
	case a.screen.Fancy:
		a.screen.Clear()
		onlyChanges = false
		show = func(o *overview.Overview, line string) error {
			return a.showScreen(c.String(program.RPCFlag.Name), o, line)
		}
	default:
		show = a.showLine
	}
	ticker := time.NewTicker(c.Duration(intervalFlag.Name))
	defer ticker.Stop()
	last := ""
	for {
		o, err := take(c.Context)
		if c.Err() != nil {
			return nil
		}
		var line string
		switch {
		case err == nil:
			line = o.Line()
		case client.ErrorCode(err) == 0:
			line = "no answer: " + program.OneLine(err)
		default:
			line = program.OneLine(err)
		}
		if !onlyChanges || line != last {
			if err := show(o, line); err != nil {
				return err
			}
		}
		last = line
		select {
		case <-c.Done():
			return nil
		case <-ticker.C:
		}
	}
}

func (a *app) showObject(o *overview.Overview, line string) error {
	if o == nil {
		return json.NewEncoder(a.Out).Encode(map[string]string{"error": line})
	}
	return json.NewEncoder(a.Out).Encode(o)
}

func (a *app) showLine(_ *overview.Overview, line string) error {
	_, err := fmt.Fprintln(a.Out, wallClock(), line)
	return err
}

func (a *app) showScreen(url string, o *overview.Overview, line string) error {
	var b strings.Builder
	if o == nil {
		fmt.Fprintf(&b, "%s  %s\n", wallClock(), a.screen.Style().Bad(line))
	} else {
		fmt.Fprintf(&b, "%s UTC  %s\n\n", wallClock(), redact.URLs(url))
		_ = o.Write(&b, a.screen.Style())
	}
	return a.screen.Redraw(b.String())
}

func wallClock() string { return time.Now().UTC().Format(time.TimeOnly) }
