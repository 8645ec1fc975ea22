// Command op-shared-sequencer is the command line for operators and for those who send bundles. Package
// commands implements it.
package main

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

func main() { program.Main(commands.Run) }
