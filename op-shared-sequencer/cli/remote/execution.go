package remote

import (
	"context"
	"fmt"
	"io"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

var traceFlag = &cli.BoolFlag{Name: "trace", Usage: "Print each transaction's calls as a tree.", EnvVars: program.EnvVars("trace")}

var abiFlag = &cli.StringSliceFlag{
	Name: "abi", Usage: "Output folder of forge or Hardhat, whose ABIs decode functions, errors and events.", DefaultText: "out or artifacts, if it is here",
	TakesFile: true, EnvVars: program.EnvVars("abi"),
}

func (a *app) traceCommand() *cli.Command {
	return &cli.Command{
		Name: "trace", Usage: "show a transaction's calls over all chains, with their results", ArgsUsage: "<hash>",
		Description: "The transaction is the user's or any carrier, in a block of any chain. Without --rpc or an operator on this machine, it asks a running devnet.",
		Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, abiFlag), Before: program.FindDevnet, Action: a.trace,
	}
}

func (a *app) trace(c *cli.Context) error {
	var hash common.Hash
	if c.NArg() != 1 || hash.UnmarshalText([]byte(c.Args().First())) != nil {
		return program.UsageError("expected one transaction's hash, 0x and 64 hex digits; flags come before it")
	}
	known, err := abis.ReadOrUsual(c.StringSlice(abiFlag.Name)...)
	if err != nil {
		return program.UsageError("--%s: %w", abiFlag.Name, err)
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		e, err := operator.TraceTransaction(ctx, hash)
		if err != nil {
			return program.CallError(err)
		}
		return a.Print(c, e, func(w io.Writer) error {
			known.Decode(e)
			writeExecution(w, e)
			return nil
		})
	})
}

func writeExecution(w io.Writer, e *client.Execution) {
	fmt.Fprintf(w, "executed in slot %d\n", uint64(e.Slot))
	for _, tx := range e.Transactions {
		fmt.Fprintf(w, "  chain %d  block %d  %-5s  %s  gas %d", uint64(tx.ChainID), uint64(tx.BlockNumber), tx.Role, tx.Hash, uint64(tx.GasUsed))
		if !tx.Success {
			fmt.Fprint(w, "  reverted")
		}
		fmt.Fprintln(w)
	}
	if a := e.Abort; a != nil {
		fmt.Fprintf(w, "ran without its remote calls, which aborted on chain %d: %s\n", uint64(a.ChainID), a.Reason)
	}
	if len(e.Hops) > 0 {
		fmt.Fprintln(w, "calls between chains")
		abis.WriteCalls(w, e.Hops)
	}
	if e.Untraced == "" {
		fmt.Fprintln(w, "all calls")
	} else {
		fmt.Fprintf(w, "signed calls only (%s)\n", e.Untraced)
	}
	abis.WriteCalls(w, e.Calls)
	abis.WriteBudget(w, e.Budget)
}
