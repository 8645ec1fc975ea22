package flags

import (
	"time"

	"github.com/urfave/cli/v2"
)

// Flags that say who may call op-node, and how.
var (
	RollupJWT = &cli.PathFlag{
		Name:      "shared-sequencer.rollup-rpc.jwt-secret",
		Usage:     "File with the JWT secret (32 bytes in hex) that administration needs at --rpc.addr. Reading needs none. Applies even without the shared sequencer.",
		EnvVars:   env("ROLLUP_RPC_JWT_SECRET"),
		TakesFile: true,
		Category:  Category,
	}
	BatcherAddr = &cli.StringFlag{
		Name:     "shared-sequencer.batcher.addr",
		Usage:    "Address of the RPC for op-batcher, at /<chain ID>. Off if unset.",
		EnvVars:  env("BATCHER_ADDR"),
		Category: Category,
	}
	BatcherPort = &cli.IntFlag{
		Name:     "shared-sequencer.batcher.port",
		Usage:    "Port of the RPC for op-batcher.",
		EnvVars:  env("BATCHER_PORT"),
		Value:    8574,
		Category: Category,
	}
	BatcherAllow = &cli.StringSliceFlag{
		Name:     "shared-sequencer.batcher.allow",
		Usage:    "IP addresses or CIDR ranges of the op-batchers on other machines, which may throttle chains. Give <chainID>=<range> for the batcher of one chain.",
		EnvVars:  env("BATCHER_ALLOW"),
		Category: Category,
	}
	StopDelay = &cli.DurationFlag{
		Name:     "shared-sequencer.rpc.stop-delay",
		Usage:    "How long op-node goes on serving after SIGTERM while /readyz fails, so that load balancers notice. At most 50s.",
		EnvVars:  env("RPC_STOP_DELAY"),
		Value:    3 * time.Second,
		Category: Category,
	}
	TLSCert = &cli.PathFlag{
		Name:      "shared-sequencer.tls.cert",
		Usage:     "PEM file with a certificate chain. Callers from other machines then need TLS at all HTTP ports except pprof's. A renewal needs no restart. Applies even without the shared sequencer.",
		EnvVars:   env("TLS_CERT"),
		TakesFile: true,
		Category:  Category,
	}
	TLSKey = &cli.PathFlag{
		Name:      "shared-sequencer.tls.key",
		Usage:     "PEM file with the key of tls.cert.",
		EnvVars:   env("TLS_KEY"),
		TakesFile: true,
		Category:  Category,
	}
)
