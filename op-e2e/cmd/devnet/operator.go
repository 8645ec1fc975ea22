package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// operator is one operator's process. What it prints is for the devnet that started it.
func operator(c *cli.Context) error {
	dir, index := c.String(dataDirFlag.Name), c.Int(indexFlag.Name)
	if dir == "" {
		return fmt.Errorf("--%s: missing: expected the directory of a devnet that runs", dataDirFlag.Name)
	}
	return devnet.RunOperator(c.Context, dir, index)
}
