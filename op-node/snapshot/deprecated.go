// Package snapshot forwards to the package that replaced it.
//
// Deprecated: import op-shared-sequencer/cli/snapshot.
package snapshot

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Head     = snapshot.Head
	Limits   = snapshot.Limits
	Position = snapshot.Position
)

// Forwarded constants.
const (
	OperatorKeyFile = snapshot.OperatorKeyFile
)

// Forwarded functions and variables.
var (
	Create        = snapshot.Create
	DefaultLimits = snapshot.DefaultLimits
	ErrBad        = snapshot.ErrBad
	ErrNotEmpty   = snapshot.ErrNotEmpty
	ErrRunning    = snapshot.ErrRunning
	Restore       = snapshot.Restore
)
