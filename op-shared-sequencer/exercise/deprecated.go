// Package exercise forwards to the package that replaced it.
//
// Deprecated: import op-shared-sequencer/cli/exercise.
package exercise

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/exercise"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Chain    = exercise.Chain
	Config   = exercise.Config
	Fault    = exercise.Fault
	Operator = exercise.Operator
	Problem  = exercise.Problem
	Report   = exercise.Report
	Spread   = exercise.Spread
)

// Forwarded functions and variables.
var (
	Run = exercise.Run
)
