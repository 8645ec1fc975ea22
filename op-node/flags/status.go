package flags

import (
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
)

// StatusMaxSafeLag is the one limit of a healthy node that depends on its chains.
var StatusMaxSafeLag = &cli.DurationFlag{
	Name:     "shared-sequencer.status.max-safe-lag",
	Usage:    "The node is unhealthy while a chain's cross-safe head is older than this. Raise it if a batcher posts less often. 0: no limit.",
	EnvVars:  env("STATUS_MAX_SAFE_LAG"),
	Value:    health.DefaultSafeLag,
	Category: Category,
}
