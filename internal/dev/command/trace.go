package command

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
)

func traceCommand() *cli.Command {
	return &cli.Command{
		Name: "trace", Usage: "show the calls of a transaction or of a call, on all chains", ArgsUsage: "<transaction hash> | <to> <calldata>",
		Description:     "The running network decodes the names. If you see only selectors, restart it in your app's folder, or with --abi.",
		HideHelpCommand: true, OnUsageError: withoutHelp, Action: trace,
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name: "rpc-url", Aliases: []string{"r"}, EnvVars: []string{"ETH_RPC_URL"}, Usage: "URL of a chain.",
				Value: fmt.Sprint("http://127.0.0.1:", usualPort, gateway.Path, 901),
			},
			&cli.StringFlag{Name: "from", Value: common.Address{}.Hex(), Usage: "Sender of a call."},
		},
	}
}

func trace(c *cli.Context) error {
	var subject any
	switch args := c.Args().Slice(); len(args) {
	case 1:
		subject = args[0]
	case 2:
		subject = map[string]string{"from": c.String("from"), "to": args[0], "input": args[1]}
	default:
		return errors.New("trace: expected a transaction's hash, or an address and calldata; flags come before them")
	}
	chain, err := gethrpc.DialContext(c.Context, c.String("rpc-url"))
	if err != nil {
		return fmt.Errorf("--rpc-url: %w", err)
	}
	defer chain.Close()
	var tree string
	if err := chain.CallContext(c.Context, &tree, "dev_trace", subject); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	fmt.Fprint(inert.NewWriter(c.App.Writer), tree)
	return nil
}
