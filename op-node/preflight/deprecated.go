// Package preflight forwards to the package that replaced it.
//
// Deprecated: import op-shared-sequencer/cli/preflight.
package preflight

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/preflight"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Finding = preflight.Finding
	Options = preflight.Options
)

// Forwarded functions and variables.
var (
	Check = preflight.Check
)
