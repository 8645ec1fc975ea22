package main

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

var (
	depthFlag = &cli.Uint64Flag{Name: "depth", EnvVars: env("DEPTH"), Value: 5, Usage: "How many L1 blocks to replace, at most 20. The rollups' origins are at least 2 blocks old, so they keep their blocks up to that depth."}

	reorgCommand = &cli.Command{
		Name: "reorg", Usage: "replace the newest L1 blocks of a devnet that runs",
		Flags: []cli.Flag{depthFlag, fundDirFlag, l1PortFlag}, Action: reorg,
	}
)

func reorg(c *cli.Context) error {
	url := fmt.Sprintf("http://127.0.0.1:%d", c.Int(l1PortFlag.Name))
	if dir := c.String(fundDirFlag.Name); dir != "" {
		e, err := devnet.ReadEndpoints(dir)
		if err != nil {
			return fmt.Errorf("--%s: %w", fundDirFlag.Name, err)
		}
		url = e.L1
	}
	depth := c.Uint64(depthFlag.Name)
	var head types.Header
	if err := askOnce(c.Context, url, &head, "devnet_reorg", depth); err != nil {
		if _, refused := errors.AsType[rpc.Error](err); refused {
			return err
		}
		return fmt.Errorf("expected a devnet that runs, or its --%s: %w", fundDirFlag.Name, err)
	}
	fmt.Fprintf(c.App.Writer, "replaced L1 blocks %d to %d; the head is now %s\n", head.Number.Uint64()-depth+1, head.Number, head.Hash())
	return nil
}
