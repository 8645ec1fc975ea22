package program

import (
	"context"
	"slices"
	"strconv"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
)

var dirFlag = &cli.PathFlag{Name: "dir", Usage: "Settings of an operator on this machine, as init wrote them. They replace flags that are left out.",
	Value: installed.SystemDir, EnvVars: EnvVars("dir")}

// endpoints are by the flags that name them.
var endpoints = map[string]installed.Endpoint{RPCFlag.Name: installed.Sequencer, NodeRPCFlag.Name: installed.Node, "admin-rpc": installed.Admin}

// usualNodes are where op-node is looked for without settings: at its own default, and at init's.
var usualNodes = []string{NodeRPCFlag.Value, installed.URL("", strconv.Itoa(installed.NodePort))}

// DirFlag is for a command that takes other things than endpoints from the settings.
func DirFlag() cli.Flag { return FlagSet(dirFlag)[0] }

// addDir has a command that calls an operator find it by its settings.
func addDir(command *cli.Command) {
	var names []string
	for _, f := range command.Flags {
		if _, ok := endpoints[f.Names()[0]]; ok {
			names = append(names, f.Names()[0])
		}
	}
	if len(names) > 0 {
		command.Flags = append(command.Flags, DirFlag())
		own := command.Before
		command.Before = func(c *cli.Context) error {
			if own != nil {
				if err := own(c); err != nil {
					return err
				}
			}
			return findEndpoints(c, slices.DeleteFunc(slices.Clone(names), c.IsSet))
		}
	}
}

// findEndpoints gives values to flags that the caller has left out.
func findEndpoints(c *cli.Context, missing []string) error {
	settings, err := installed.Read(c.Path(dirFlag.Name))
	named := c.IsSet(dirFlag.Name)
	switch {
	case named && err != nil:
		return UsageError("--%s: %w: expected the directory in which init wrote an operator's settings", dirFlag.Name, err)
	case !named && c.IsSet(RPCFlag.Name) && c.String(RPCFlag.Name) != installed.Sequencer.URL(settings):
		return nil // another operator than this machine's
	}
	for _, name := range missing {
		url := endpoints[name].URL(settings)
		if settings == nil && name == NodeRPCFlag.Name {
			// An execution client has the same default port.
			isNode := func(url string) bool { return answers(c, url, "heartbeat_check") }
			url = usualNodes[max(0, slices.IndexFunc(usualNodes, isNode))]
		}
		if err := c.Set(name, url); err != nil {
			return err
		}
	}
	return nil
}

// The default sharedseq RPCs.
var usualOperator, usualDevnet = RPCFlag.Value, "http://127.0.0.1:7546"

// FindDevnet is the Before of a command for developers. It points --rpc at a running devnet, unless there is an operator.
func FindDevnet(c *cli.Context) error {
	const method = "sharedseq_status"
	settings, _ := installed.Read(c.Path(dirFlag.Name)) // findEndpoints reports the error
	if settings != nil || c.IsSet(RPCFlag.Name) || c.IsSet(dirFlag.Name) || answers(c, usualOperator, method) || !answers(c, usualDevnet, method) {
		return nil
	}
	return c.Set(RPCFlag.Name, usualDevnet)
}

func answers(c *cli.Context, url, method string) bool {
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(TimeoutFlag.Name))
	defer cancel()
	node, err := gethrpc.DialContext(ctx, url)
	if err != nil {
		return false
	}
	defer node.Close()
	return node.CallContext(ctx, nil, method) == nil
}
