package program

import (
	"reflect"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
)

// EnvVarPrefix begins the names of the environment variables of all flags.
const EnvVarPrefix = "OP_SHARED_SEQUENCER"

// EnvVars returns the environment variable of a flag, with the name that upstream would give it.
func EnvVars(name string) []string {
	return []string{EnvVarPrefix + "_" + strings.NewReplacer(".", "_", "-", "_").Replace(strings.ToUpper(name))}
}

// Flags of several commands. The default ports are those of op-node.
var (
	RPCFlag = &cli.StringFlag{Name: "rpc", Usage: "sharedseq RPC of an operator.", Value: "http://127.0.0.1:8570", EnvVars: EnvVars("rpc")}

	NodeRPCFlag = &cli.StringFlag{Name: "node-rpc", Usage: "RPC of the same operator's op-node, which serves each chain under /<chainID>. If it is empty, safe and finalized heads are left out.",
		Value: "http://127.0.0.1:8545", EnvVars: EnvVars("node-rpc")}
	TimeoutFlag = &cli.DurationFlag{Name: "timeout", Usage: "How long to wait for an answer.", Value: 10 * time.Second, EnvVars: EnvVars("timeout")}
	JSONFlag    = &cli.BoolFlag{Name: "json", Usage: "Print JSON. docs/cli.md describes it.", EnvVars: EnvVars("json")}
)

// FlagSet copies flags for a command. Commands share flags, and the library stores in a flag whether it
// was set.
func FlagSet(flags ...cli.Flag) []cli.Flag {
	copies := make([]cli.Flag, len(flags))
	for i, f := range flags {
		original := reflect.ValueOf(f).Elem()
		c := reflect.New(original.Type())
		c.Elem().Set(original)
		copies[i] = c.Interface().(cli.Flag)
	}
	return copies
}

// OnlyFlags refuses arguments that are not flags.
func OnlyFlags(c *cli.Context) error {
	if c.NArg() > 0 {
		return UsageError("%q is not a flag: expected only flags", c.Args().First())
	}
	return nil
}
