package flags

import (
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/readiness"
)

// Flags that say what fault proofs need of this node.
var (
	ProofsStrict = retired("fault-proofs.strict")
	NoChallenger = &cli.BoolFlag{
		Name:     "shared-sequencer.fault-proofs.no-challenger",
		Usage:    "No op-challenger or op-dispute-mon asks this node, so it needs no history of safe heads.",
		EnvVars:  env("FAULT_PROOFS_NO_CHALLENGER"),
		Category: Category,
	}
	withdrawalsRPC = &cli.StringSliceFlag{
		Name:     readiness.Withdrawals.Flag,
		Usage:    "RPC at which a chain's users get the proofs of their withdrawals, as <chainID>=<URL>. It is only checked.",
		EnvVars:  env("FAULT_PROOFS_WITHDRAWALS_RPC"),
		Category: Category,
	}
	konaRPC = &cli.StringSliceFlag{
		Name:     readiness.Kona.Flag,
		Usage:    "RPC of the client that serves a chain's kona-host (op-challenger's l2-eth-rpc), as <chainID>=<URL>. It is only checked.",
		EnvVars:  env("FAULT_PROOFS_KONA_RPC"),
		Category: Category,
	}
)
