// Package drill forwards to the package that replaced it.
//
// Deprecated: import op-e2e/failover.
package drill

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/failover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// Forwarded types.
//
//nolint:revive // they are explained where they are defined
type (
	Bundles      = failover.Bundles
	Calm         = failover.Calm
	Conductor    = failover.Conductor
	Config       = failover.Config
	Counts       = failover.Counts
	Distribution = failover.Distribution
	Fault        = failover.Fault
	Kill         = failover.Kill
	Machine      = failover.Machine
	Report       = failover.Report
	Spread       = report.Spread
)

// Forwarded functions and variables.
var (
	DefaultConfig = failover.DefaultConfig
	Run           = failover.Run
)
