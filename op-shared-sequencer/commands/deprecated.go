// Package commands forwards to the package that replaced it.
//
// Deprecated: import op-shared-sequencer/cli/commands.
package commands

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Env = commands.Env
)

// Forwarded constants.
const (
	ExitCancelled   = commands.ExitCancelled
	ExitDegraded    = commands.ExitDegraded
	ExitExpired     = commands.ExitExpired
	ExitFailed      = commands.ExitFailed
	ExitOK          = commands.ExitOK
	ExitPending     = commands.ExitPending
	ExitUndone      = commands.ExitUndone
	ExitUnreachable = commands.ExitUnreachable
	ExitUsage       = commands.ExitUsage
	EnvVarPrefix    = program.EnvVarPrefix
)

// Forwarded functions and variables.
var (
	Run = commands.Run
)
