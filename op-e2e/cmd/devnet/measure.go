//go:build !demo

package main

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// measure makes a report on the devnet of the common flags, publishes it, and fails if the report says so.
func measure(c *cli.Context, run func(devnet.Config) (printed, error)) error {
	dc, logFile, err := baseConfig(c)
	if err != nil {
		return err
	}
	defer logFile.Close()
	dc.NoProposer = true
	fmt.Fprintln(c.App.Writer, "log of all services: "+logFile.Name())
	rep, err := run(dc)
	if err != nil {
		return err
	}
	err = publish(c, c.String(reportFlag.Name), rep)
	if judged, ok := rep.(interface{ Failed() string }); ok && judged.Failed() != "" {
		err = errors.Join(err, fmt.Errorf("%s failed: %s", c.Command.Name, judged.Failed()))
	}
	return err
}
