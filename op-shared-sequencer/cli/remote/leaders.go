package remote

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

var countFlag = &cli.Uint64Flag{Name: "count", Usage: "How many turns are shown.", Value: 10, EnvVars: program.EnvVars("count")}

func (a *app) leadersCommand() *cli.Command {
	return &cli.Command{
		Name: "leaders", Usage: "show the leader schedule",
		Flags: program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, countFlag), Action: a.leaders,
	}
}

func (a *app) leaders(c *cli.Context) error {
	if err := program.OnlyFlags(c); err != nil {
		return err
	}
	n, err := turnCount(c, countFlag)
	if err != nil {
		return err
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		schedule, err := operator.LeaderSchedule(ctx, n)
		if err != nil {
			return program.CallError(err)
		}
		set, err := operator.Operators(ctx)
		alone := client.ErrorCode(err) == client.CodeUnavailable
		if err != nil && !alone {
			return program.CallError(err)
		}
		names := overview.Names(set)
		turns := []overview.Turn{}
		for _, turn := range schedule {
			turns = append(turns, overview.NewTurn(turn, names))
		}
		return a.Print(c, turns, func(w io.Writer) error {
			if alone {
				_, err := fmt.Fprintln(w, "this operator is alone and leads every slot")
				return err
			}
			if loss := overview.NewQuorum(set.Quorum).Loss(); loss != "" {
				fmt.Fprintln(w, "nobody's turn comes: "+loss)
			}
			return a.writeTurns(w, turns)
		})
	})
}

func (a *app) writeTurns(w io.Writer, turns []overview.Turn) error {
	for _, t := range turns {
		at := "behind: as soon as it can"
		if t.At != nil {
			at = t.At.Format("15:04:05.000") + fmt.Sprintf(" UTC (in %s)", t.At.Sub(a.Now()).Round(10*time.Millisecond))
		}
		if _, err := fmt.Fprintf(w, "%-10d %-20s %s  %s\n", t.Height, t.Name, t.Leader, at); err != nil {
			return err
		}
	}
	return nil
}
