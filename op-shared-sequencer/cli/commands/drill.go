package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/exercise"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/remote"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

var (
	slotsFlag    = &cli.IntFlag{Name: "slots", Usage: "How many slots are watched before anything is stopped.", Value: 60, EnvVars: envVars("slots")}
	stopFlag     = &cli.StringFlag{Name: "stop-cmd", Usage: "Shell command that stops a part of the set: an op-node, an op-geth, a batcher. Do not stop the op-node that --rpc names.", EnvVars: envVars("stop-cmd")}
	startFlag    = &cli.StringFlag{Name: "start-cmd", Usage: "Shell command that starts the part again. It runs even if the drill is interrupted, and has to return.", EnvVars: envVars("start-cmd")}
	downFlag     = &cli.DurationFlag{Name: "down", Usage: "How long the part stays stopped.", Value: 10 * time.Second, EnvVars: envVars("down")}
	recoveryFlag = &cli.DurationFlag{Name: "recovery", Usage: "How long the set may need to recover after the start.", Value: 2 * time.Minute, EnvVars: envVars("recovery")}
	pollFlag     = &cli.DurationFlag{Name: "poll", Usage: "Polling interval, and so the resolution of the measured times.", Value: 50 * time.Millisecond, EnvVars: envVars("poll")}
	reportFlag   = &cli.PathFlag{Name: "report", Usage: "File to write the report to, as JSON. It must not exist.", EnvVars: envVars("report")}
)

func (a *app) drillCommand() *cli.Command {
	return &cli.Command{
		Name: "drill", Usage: "watch a running set, stop and start a part of it with your own commands, and report gaps, turns, votes and recovery",
		Description: "Without --stop-cmd it only watches. Exit code 0 if the set ends healthy, 4 if it ends degraded, 1 if the set did not recover or a command failed.",
		Flags:       flagSet(rpcFlag, nodeRPCFlag, timeoutFlag, remote.MaxLagFlag, remote.MaxSafeFlag, jsonFlag, slotsFlag, stopFlag, startFlag, downFlag, recoveryFlag, pollFlag, reportFlag),
		Action:      a.drill,
	}
}

func (a *app) drill(c *cli.Context) error {
	if err := checkDrillFlags(c); err != nil {
		return err
	}
	operator, err := program.Dial(c.Context, c, client.Dial)
	if err != nil {
		return err
	}
	defer operator.Close()
	r, err := exercise.Run(c.Context, a.drillConfig(c, operator))
	if !c.Bool(jsonFlag.Name) {
		a.terminal.Progress("")
	}
	if r.Slots == 0 && err != nil && r.Fault == nil {
		return callError(err)
	}
	if path := c.Path(reportFlag.Name); path != "" {
		err = errors.Join(err, saveReport(path, r))
	}
	err = errors.Join(err, a.Print(c, r, r.Write))
	if err == nil && !r.Healthy {
		return exitWith(ExitDegraded)
	}
	return err
}

func checkDrillFlags(c *cli.Context) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	if (c.String(stopFlag.Name) == "") != (c.String(startFlag.Name) == "") {
		return usageError("--%s and --%s: expected both or none: what is stopped has to be started", stopFlag.Name, startFlag.Name)
	}
	if c.Int(slotsFlag.Name) < 1 || c.Duration(pollFlag.Name) <= 0 || c.Duration(downFlag.Name) < 0 || c.Duration(recoveryFlag.Name) <= 0 {
		return usageError("--%s, --%s and --%s: expected more than zero", slotsFlag.Name, pollFlag.Name, recoveryFlag.Name)
	}
	if path := c.Path(reportFlag.Name); path != "" && exists(path) {
		return usageError("--%s: %s exists", reportFlag.Name, path)
	}
	return nil
}

func (a *app) drillConfig(c *cli.Context, operator *client.Client) exercise.Config {
	cfg := exercise.Config{
		Slots: c.Int(slotsFlag.Name), Down: c.Duration(downFlag.Name), Recovery: c.Duration(recoveryFlag.Name), Poll: c.Duration(pollFlag.Name),
		Take: remote.Taker(c, operator, a.Now), Now: a.Now, Sleep: clock.SystemClock.SleepCtx,
	}
	if !c.Bool(jsonFlag.Name) {
		cfg.Progress = a.terminal.Progress
	}
	if stop, start := c.String(stopFlag.Name), c.String(startFlag.Name); stop != "" {
		cfg.Stop = func(ctx context.Context) error { return a.shell(ctx, stop) }
		cfg.Start = func(ctx context.Context) error { return a.shell(ctx, start) }
	}
	return cfg
}

func saveReport(path string, r *exercise.Report) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return keyfile.Create(path, append(data, '\n'))
}

// shell runs a command of the user. Its output goes to standard error.
func (a *app) shell(ctx context.Context, command string) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	// With a pipe in between, Run would wait for the node that the command leaves running.
	cmd.Stdout, cmd.Stderr = inert.Raw(a.Err), inert.Raw(a.Err)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	return nil
}
