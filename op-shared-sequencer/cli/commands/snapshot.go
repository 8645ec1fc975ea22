package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

var (
	snapshotFromFlag = &cli.PathFlag{Name: "data-dir", Usage: "--shared-sequencer.data-dir of an operator, which may run."}
	snapshotOutFlag  = &cli.PathFlag{Name: "out", Usage: "File to write."}
	snapshotInFlag   = &cli.PathFlag{Name: "in", Usage: "Snapshot of another operator.", TakesFile: true}
	snapshotToFlag   = &cli.PathFlag{Name: "data-dir", Usage: "The new operator's --shared-sequencer.data-dir. It may contain keys of `keys make`, and nothing else."}
	maxBytesFlag     = &cli.Int64Flag{Name: "max-bytes", Usage: "Refuse a snapshot with more data than this.", Value: snapshot.DefaultLimits.Bytes}
)

func (a *app) snapshotCommand() *cli.Command {
	return &cli.Command{
		Name: "snapshot", Usage: "bootstrap a new or returning operator from the set's history",
		Subcommands: []*cli.Command{
			a.fetchCommand(),
			{Name: "create", Usage: "write a snapshot of an operator to a file",
				Flags: flagSet(snapshotFromFlag, snapshotOutFlag), Action: a.createSnapshot},
			{Name: "restore", Usage: "initialise a new operator from a snapshot file",
				Flags: flagSet(snapshotInFlag, snapshotToFlag, maxBytesFlag), Action: a.restoreSnapshot},
		},
	}
}

func (a *app) createSnapshot(c *cli.Context) error {
	if err := requirePaths(c, snapshotFromFlag, snapshotOutFlag); err != nil {
		return err
	}
	out := c.Path(snapshotOutFlag.Name)
	if exists(out) {
		return fmt.Errorf("--%s: %s exists", snapshotOutFlag.Name, out)
	}
	position, err := writeSnapshot(c.Context, c.Path(snapshotFromFlag.Name), out, a.Err)
	if err != nil {
		return err
	}
	printPosition(a.Out, position)
	return nil
}

func writeSnapshot(ctx context.Context, dataDir, out string, logs io.Writer) (position *snapshot.Position, _ error) {
	l := newLogger(logs)
	err := durable.Write(durable.OS{}, out, func(w io.Writer) (err error) {
		if position, err = snapshot.Create(ctx, dataDir, w, l); errors.Is(err, snapshot.ErrRunning) {
			position, err = snapshot.CreateLive(ctx, dataDir, w, l)
		}
		return err
	})
	return position, err
}

func (a *app) restoreSnapshot(c *cli.Context) error {
	if err := requirePaths(c, snapshotInFlag, snapshotToFlag); err != nil {
		return err
	}
	in, err := os.Open(c.Path(snapshotInFlag.Name))
	if err != nil {
		return fmt.Errorf("--%s: %w", snapshotInFlag.Name, err)
	}
	defer in.Close()
	limits := snapshot.DefaultLimits
	limits.Bytes = c.Int64(maxBytesFlag.Name)
	position, err := snapshot.Restore(c.Context, in, c.Path(snapshotToFlag.Name), limits, newLogger(a.Err))
	if err != nil {
		return err
	}
	printPosition(a.Out, position)
	return nil
}

// printPosition says where a snapshot ends, so that the user can compare its blocks with those of any
// other operator.
func printPosition(w io.Writer, p *snapshot.Position) {
	row := func(name string, value any) { fmt.Fprintf(w, "%-14s %v\n", name, value) }
	row("set", p.Set)
	row("slot", uint64(p.Slot))
	row("height", p.Height)
	row("app hash", p.AppHash)
	row("block hash", p.BlockHash)
	for _, h := range p.Chains {
		row(fmt.Sprintf("chain %s", h.Chain), fmt.Sprintf("%d %s", h.Number, h.Hash))
	}
}
