package commands

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// Env is the environment of the command.
type Env = program.Env

// Exit codes: see package program.
const (
	ExitOK          = program.ExitOK
	ExitFailed      = program.ExitFailed
	ExitUsage       = program.ExitUsage
	ExitUnreachable = program.ExitUnreachable
	ExitDegraded    = program.ExitDegraded
	ExitExpired     = program.ExitExpired
	ExitUndone      = program.ExitUndone
	ExitPending     = program.ExitPending
	ExitCancelled   = program.ExitCancelled
	ExitRemoved     = program.ExitRemoved
)

// Short names for what nearly every command uses.
var (
	envVars     = program.EnvVars
	flagSet     = program.FlagSet
	onlyFlags   = program.OnlyFlags
	exitWith    = program.ExitWith
	callError   = program.CallError
	oneLine     = program.OneLine
	timeoutFlag = program.TimeoutFlag
	nodeRPCFlag = program.NodeRPCFlag
	rpcFlag     = program.RPCFlag
	jsonFlag    = program.JSONFlag
)

// usageError is a function, so that go vet checks its format.
func usageError(format string, args ...any) error { return program.UsageError(format, args...) }

func withClient(c *cli.Context, f func(context.Context, *rpc.Client) error) error {
	return program.WithClient(c, rpc.Dial, f)
}
