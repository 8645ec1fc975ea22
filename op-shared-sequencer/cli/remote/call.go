package remote

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	fromFlag          = &cli.StringFlag{Name: "from", Usage: "The caller. With the first router, its proxy makes the call.", DefaultText: "the zero address"}
	routerVersionFlag = &cli.Uint64Flag{Name: "router-version", Usage: "The version of the router that the contract uses, 1 or 2.", Value: 2}
)

func (a *app) callCommand() *cli.Command {
	return &cli.Command{
		Name: "call", Usage: "read a contract that may call other chains, all at one slot", ArgsUsage: "<chain> <contract> <data>",
		Description: "Prints what the contract returns, as hex. Exit code 1 if it reverts.",
		Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, fromFlag, routerVersionFlag), Action: a.call,
	}
}

func (a *app) call(c *cli.Context) error {
	args, err := callArgs(c)
	if err != nil {
		return err
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		returned, err := operator.CallContract(ctx, args)
		if err != nil {
			return simulationError(err)
		}
		return a.Print(c, hexutil.Bytes(returned), func(w io.Writer) error {
			_, err := fmt.Fprintln(w, hexutil.Bytes(returned))
			return err
		})
	})
}

func callArgs(c *cli.Context) (args client.CallArgs, _ error) {
	if c.NArg() != 3 {
		return args, program.UsageError("%d arguments: expected a chain, a contract and the call's data; flags come before them", c.NArg())
	}
	chain, err := input.ParseNumber(c.Args().Get(0))
	if err != nil {
		return args, program.UsageError("the chain: %w", err)
	}
	args.ChainID, args.Version = hexutil.Uint64(chain), hexutil.Uint64(c.Uint64(routerVersionFlag.Name))
	if args.To, err = input.ParseAddress(c.Args().Get(1)); err != nil {
		return args, program.UsageError("the contract: %w", err)
	}
	if args.Data, err = hexutil.Decode(c.Args().Get(2)); err != nil {
		return args, program.UsageError("the data: %w: expected 0x and pairs of hex digits", err)
	}
	if c.IsSet(fromFlag.Name) {
		if args.From, err = input.ParseAddress(c.String(fromFlag.Name)); err != nil {
			return args, program.UsageError("--%s: %w", fromFlag.Name, err)
		}
	}
	return args, nil
}

// simulationError is program.CallError for a call that may revert, which is an answer of the operator.
func simulationError(err error) error {
	if _, ok := errors.AsType[*client.Reverted](err); ok {
		return program.Exit(program.ExitFailed, err)
	}
	return program.CallError(err)
}
