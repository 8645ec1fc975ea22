package flags

import (
	"github.com/urfave/cli/v2"
)

// Flags that say what fault proofs need of this node.
var (
	ProofsStrict = &cli.BoolFlag{
		Name:     "shared-sequencer.fault-proofs.strict",
		Usage:    "Have status and check-config fail if fault proofs or withdrawals are at risk. Without it they only warn.",
		EnvVars:  env("FAULT_PROOFS_STRICT"),
		Category: Category,
	}
	NoChallenger = &cli.BoolFlag{
		Name:     "shared-sequencer.fault-proofs.no-challenger",
		Usage:    "No op-challenger or op-dispute-mon asks this node, so it needs no history of safe heads.",
		EnvVars:  env("FAULT_PROOFS_NO_CHALLENGER"),
		Category: Category,
	}
)
