package remote

import (
	"context"
	"fmt"
	"io"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

func (a *app) traceCommand() *cli.Command {
	return &cli.Command{
		Name: "trace", Usage: "show a transaction's calls over all chains, with their results", ArgsUsage: "<hash>",
		Description: "The transaction is the user's or any carrier, in a block of any chain.",
		Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag), Action: a.trace,
	}
}

func (a *app) trace(c *cli.Context) error {
	var hash common.Hash
	if c.NArg() != 1 || hash.UnmarshalText([]byte(c.Args().First())) != nil {
		return program.UsageError("expected one transaction's hash, 0x and 64 hex digits; flags come before it")
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		e, err := operator.TraceTransaction(ctx, hash)
		if err != nil {
			return program.CallError(err)
		}
		return a.Print(c, e, func(w io.Writer) error {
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
		writeCalls(w, "  ", e.Hops, 0)
	}
	if e.Untraced == "" {
		fmt.Fprintln(w, "all calls")
	} else {
		fmt.Fprintf(w, "signed calls only (%s)\n", e.Untraced)
	}
	writeCalls(w, "  ", e.Calls, 0)
}
