// Command sharedseq-dev is `devnet dev` alone. It needs no files, and is what the npm packages have.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/ethereum/go-ethereum/log/logqueue"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/command"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/dump"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/inert"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input/numberflag"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// carriedGenesis is a dump.Genesis as JSON. The overlay of ../pack sets it.
var carriedGenesis string

// gcPercent trades memory for time: the heap is small, and each block leaves garbage.
const gcPercent = 300

func main() {
	debug.SetGCPercent(gcPercent)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	dev := command.New(readGenesis, os.Stderr)
	app := &cli.App{
		Name: "sharedseq-dev", Usage: dev.Usage, Version: version.String(), Flags: numberflag.Wrap(dev.Flags), Action: dev.Action, Commands: dev.Subcommands,
		HideHelpCommand: true, OnUsageError: dev.OnUsageError,
	}
	if err := app.RunContext(ctx, os.Args); err != nil {
		logqueue.Fail()
		fmt.Fprintln(inert.NewWriter(os.Stderr), "sharedseq-dev:", err)
		os.Exit(1)
	}
}

func readGenesis() (g *dump.Genesis, err error) {
	if carriedGenesis == "" {
		return nil, errors.New("this program was built without its contracts: build it with `make bin/sharedseq-dev`")
	}
	err = json.Unmarshal([]byte(carriedGenesis), &g)
	return g, err
}
