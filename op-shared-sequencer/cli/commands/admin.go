package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

var (
	callRPCFlag = &cli.StringFlag{Name: nodeRPCFlag.Name, Usage: "op-node's rollup RPC.", Value: nodeRPCFlag.Value, EnvVars: nodeRPCFlag.EnvVars}
	callJWTFlag = &cli.PathFlag{Name: jwtSecretFlag.Name, Usage: "File with op-node's --shared-sequencer.rollup-rpc.jwt-secret.", TakesFile: true, EnvVars: jwtSecretFlag.EnvVars}
)

func (a *app) adminCommand() *cli.Command {
	return &cli.Command{
		Name: "admin", Usage: "call a method of a chain's op-node as its administrator, such as admin_stopSequencer", ArgsUsage: "<chain ID> <method> [<parameter>...]",
		Description: "A parameter is JSON, or else a string. It prints the result as JSON. Without a hash, admin_startSequencer resumes from the node's head.",
		Flags:       flagSet(callRPCFlag, callJWTFlag, timeoutFlag), Action: a.administer,
	}
}

func (a *app) administer(c *cli.Context) error {
	args := c.Args().Slice()
	chain, err := input.ParseNumber(c.Args().First())
	if err != nil || len(args) < 2 || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--") }) {
		return usageError("expected all flags first, then %s", c.Command.ArgsUsage)
	}
	method, route := args[1], "/"
	if strings.HasPrefix(method, "miner_") {
		route = "/sequencer/"
	}
	node := upgrades.Endpoint{URL: fmt.Sprintf("%s%s%d", strings.TrimRight(c.String(callRPCFlag.Name), "/"), route, chain)}
	if path := c.Path(callJWTFlag.Name); path != "" {
		secret, err := keyfile.ReadJWTSecret(path)
		if err != nil {
			return usageError("--%s: %w", callJWTFlag.Name, err)
		}
		node.JWT = &secret
	}
	var params []any
	for _, arg := range args[2:] {
		if json.Valid([]byte(arg)) {
			params = append(params, json.RawMessage(arg))
		} else {
			params = append(params, arg)
		}
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(timeoutFlag.Name))
	defer cancel()
	var result json.RawMessage
	if method == "admin_startSequencer" && len(params) == 0 {
		err = resume(ctx, node, &result)
	} else {
		err = node.Call(ctx, &result, method, params...)
	}
	refusal, _ := errors.AsType[gethrpc.HTTPError](err)
	switch _, answered := errors.AsType[gethrpc.Error](err); {
	case refusal.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("--%s: %w", callJWTFlag.Name, rpc.ErrUnauthorized)
	case answered || refusal.StatusCode != 0:
		return err
	case err != nil:
		return program.Exit(ExitUnreachable, err)
	}
	return a.PrintJSON(result)
}

// resume starts a chain's sequencer at whatever head it has.
func resume(ctx context.Context, node upgrades.Endpoint, result any) error {
	var status eth.SyncStatus
	if err := node.Call(ctx, &status, "optimism_syncStatus"); err != nil {
		return err
	}
	return node.Call(ctx, result, "admin_startSequencer", status.UnsafeL2.Hash)
}
