package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

var (
	abiFlag     = &cli.StringSliceFlag{Name: "abi", EnvVars: env("ABI"), Usage: "Output folder of forge or Hardhat, with whose ABIs the status page decodes calls."}
	consoleFlag = &cli.BoolFlag{Name: "console", EnvVars: env("CONSOLE"), Value: true, Usage: "Print the console.log of transactions, for which blocks run a second time."}
)

// printConsole prints what the contracts of a slot have logged.
func printConsole(ctx context.Context, d *devnet.Devnet, slot devnet.SlotSeen, out *statusLine) {
	for _, id := range d.Chains() {
		if b := slot.Blocks[id]; b.Txs > 1 {
			if err := printBlock(ctx, d.Operator(0), b, out); err != nil && ctx.Err() == nil {
				out.keep(fmt.Sprintf("console.log of block %d of chain %d cannot be read: %v", b.Number, id, err))
			}
		}
	}
}

func printBlock(ctx context.Context, o *devnet.Operator, b devnet.BlockSeen, out *statusLine) error {
	type limit struct{ Gas hexutil.Uint64 }
	var block struct{ Transactions []limit }
	err := askOnce(ctx, o.EngineRPC(b.Chain), &block, "eth_getBlockByHash", b.Hash, true)
	runsCode := func(tx limit) bool { return uint64(tx.Gas) > params.TxGas }
	if err != nil || len(block.Transactions) == 0 || !slices.ContainsFunc(block.Transactions[1:], runsCode) {
		return err
	}
	var traces []struct {
		TxHash common.Hash
		Result client.Frame
	}
	tracer := map[string]string{"tracer": "callTracer"}
	if err := askOnce(ctx, o.EngineRPC(b.Chain), &traces, "debug_traceBlockByHash", b.Hash, tracer); err != nil {
		return err
	}
	for _, tx := range traces {
		f := tx.Result
		printLogs(&f, b.Chain, "", out)
		if f.Type != "CALL" || !calltree.TurnedAway(f) {
			continue
		}
		// No block has the calls that led to its abort, and those are what a developer looks for.
		var replay client.Frame
		call := map[string]any{"from": f.From, "to": f.To, "value": f.Value, "gas": f.Gas, "input": f.Input}
		if failed := askOnce(ctx, o.GatewayURL(b.Chain), &replay, "debug_traceCall", call, hexutil.Uint64(b.Number-1), tracer); failed != nil {
			err = fmt.Errorf("replaying %s: %w", tx.TxHash, failed)
		}
		printLogs(&replay, b.Chain, " (replayed)", out)
	}
	return err
}

func printLogs(f *client.Frame, chain uint64, note string, out *statusLine) {
	abis.ConsoleLines(f, chain, func(chain uint64, line string) {
		out.keep(fmt.Sprintf("console.log %d%s: %s", chain, note, line))
	})
}

func askOnce(ctx context.Context, url string, out any, method string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	c, err := gethrpc.DialContext(ctx, url)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.CallContext(ctx, out, method, args...)
}
