// Command sharedseq is the part of op-shared-sequencer that `go install` can build: status, leaders and bundle.
package main

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/remote"
)

func main() { program.Main(remote.Run) }
