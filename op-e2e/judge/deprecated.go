// Package judge forwards to the package that replaced it.
//
// Deprecated: import op-e2e/messagecheck.
package judge

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/messagecheck"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Config = messagecheck.Config
	Counts = messagecheck.Counts
	Report = messagecheck.Report
	Round  = messagecheck.Round
)

// Forwarded constants.
const (
	Chains = messagecheck.Chains
)

// Forwarded functions and variables.
var (
	DefaultConfig = messagecheck.DefaultConfig
	Prepare       = messagecheck.Prepare
	Run           = messagecheck.Run
)
