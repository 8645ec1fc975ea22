package commands

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	keyFileFlag = &cli.PathFlag{Name: "key-file", Usage: "File with the operator's private key: hex, or protected.", TakesFile: true, EnvVars: envVars("key-file")}
	genesisFlag = &cli.PathFlag{Name: "operators", Usage: "Genesis file of the set. With it the command does not have to trust the RPC's ID of the set.", TakesFile: true, EnvVars: envVars("operators")}
	expiryFlag  = &cli.DurationFlag{Name: "expires-in", Usage: "How long the change may wait for approval.", Value: 24 * time.Hour, EnvVars: envVars("expires-in")}
	nonceFlag   = &cli.Uint64Flag{Name: "nonce", Usage: "Distinguishes changes that are otherwise equal. Default: a random number.", EnvVars: envVars("nonce")}
)

// changes describes the arguments of operators propose.
const changes = "add <card file>, add <name> <address> <consensus key> <power>, remove <address>, readmit <address>, power <address> <power>, join <chain>, leave <chain> or params <name>=<value> [more]"

func (a *app) operatorsCommand() *cli.Command {
	return &cli.Command{
		Name: "operators", Usage: "show the set of operators, and change it",
		Subcommands: []*cli.Command{
			{Name: "list", Usage: "show the set and its pending changes",
				Flags: flagSet(rpcFlag, timeoutFlag), Action: a.listOperators},
			{Name: "params", Usage: "show the protocol's version and parameters, what each operator runs, and pending amendments",
				Flags: flagSet(rpcFlag, timeoutFlag), Action: a.showParams},
			{Name: "propose", Usage: "propose a change: " + changes, ArgsUsage: "<change>",
				Flags: flagSet(rpcFlag, timeoutFlag, keyFileFlag, passwordFlag, genesisFlag, expiryFlag, nonceFlag, forceVersionFlag), Action: a.proposeChange},
			{Name: "approve", Usage: "approve a pending change", ArgsUsage: "<ID>",
				Flags: flagSet(rpcFlag, timeoutFlag, keyFileFlag, passwordFlag, genesisFlag), Action: a.approveChange},
		},
	}
}

func (a *app) listOperators(c *cli.Context) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	return withClient(c, func(ctx context.Context, client *rpc.Client) error {
		set, err := client.Operators(ctx)
		if err != nil {
			return callError(err)
		}
		return a.PrintJSON(set)
	})
}

func (a *app) proposeChange(c *cli.Context) error {
	change, err := parseChange(c.Args().Slice())
	if err != nil {
		return program.Exit(ExitUsage, err)
	}
	expiry := c.Duration(expiryFlag.Name)
	if expiry <= 0 {
		return usageError("--%s: %s: expected more than zero", expiryFlag.Name, expiry)
	}
	change.Nonce = c.Uint64(nonceFlag.Name)
	if !c.IsSet(nonceFlag.Name) {
		change.Nonce = rand.Uint64N(math.MaxUint64)
	}
	key, err := a.signingKey(c) // it may ask for a password, so --timeout begins afterwards
	if err != nil {
		return err
	}
	return withClient(c, func(ctx context.Context, client *rpc.Client) error {
		status, err := client.Status(ctx)
		if err != nil {
			return callError(err)
		}
		if change.Kind == operators.Amend {
			if change.Amendment, err = amend(ctx, client, status, c.Args().Tail(), c.Bool(forceVersionFlag.Name)); err != nil {
				return err
			}
		}
		change.Expiry = sequence.Slot(status.Slot) + sequence.Slot(expiry/time.Second)
		return a.submit(ctx, c, client, key, *change)
	})
}

// parseChange reads a change from arguments, as the constant changes describes them.
func parseChange(args []string) (*operators.Change, error) {
	expected := errors.New("no such change: expected " + changes)
	kinds := map[string]struct {
		kind operators.Kind
		args int
	}{
		"add": {operators.AddOperator, 4}, "remove": {operators.RemoveOperator, 1}, "power": {operators.SetPower, 2},
		"join": {operators.JoinChain, 1}, "leave": {operators.LeaveChain, 1}, "readmit": {operators.Readmit, 1},
	}
	if len(args) == 0 {
		return nil, expected
	}
	if len(args) > 1 && args[0] == "params" { // the rest of the change depends on the parameters in force
		_, err := protocol.Default().With(args[1:]...)
		return &operators.Change{Kind: operators.Amend}, err
	}
	if len(args) == 2 && args[0] == "add" {
		o, _, err := operatorOfCard(args[1])
		if err != nil {
			return nil, fmt.Errorf("%w; %w", err, expected)
		}
		return &operators.Change{Kind: operators.AddOperator, Operator: *o}, nil
	}
	k, ok := kinds[args[0]]
	if args = args[1:]; !ok || len(args) != k.args {
		return nil, expected
	}
	change := &operators.Change{Kind: k.kind}
	var err error
	switch k.kind {
	case operators.AddOperator:
		o, err := newOperator(args[0], args[1], args[2], args[3])
		if err != nil {
			return nil, err
		}
		change.Operator = *o
	case operators.RemoveOperator, operators.Readmit, operators.SetPower:
		if change.Operator.Address, err = card.Address(args[0]); err == nil && k.kind == operators.SetPower {
			change.Operator.Power, err = parseNumber("power", args[1])
		}
	default:
		var id uint64
		id, err = parseNumber("chain", args[0])
		change.Chain = sequence.ChainID(id)
	}
	if err != nil {
		return nil, err
	}
	return change, change.Check()
}

// parseNumber reads a number. The error begins with its name.
func parseNumber(name, text string) (uint64, error) {
	n, err := input.ParseNumber(text)
	if err != nil {
		return 0, fmt.Errorf("%s %w", name, err)
	}
	return n, nil
}

func (a *app) approveChange(c *cli.Context) error {
	var id common.Hash
	if c.NArg() != 1 || id.UnmarshalText([]byte(c.Args().First())) != nil {
		return usageError("which change: expected its ID, 0x and 64 hex digits, as operators list shows it")
	}
	key, err := a.signingKey(c)
	if err != nil {
		return err
	}
	return withClient(c, func(ctx context.Context, client *rpc.Client) error {
		change, err := waitingChange(ctx, client, id)
		switch {
		case err != nil:
			return err
		case change == nil:
			return fmt.Errorf("no change %s waits: it is in force, has expired, or was never proposed", id)
		case change.ID() != id:
			return fmt.Errorf("the RPC says that change %s is %q, which has another ID: do not trust it", id, change)
		}
		return a.submit(ctx, c, client, key, *change)
	})
}

// waitingChange returns the change with an ID as the RPC describes it, nil if none waits.
func waitingChange(ctx context.Context, client *rpc.Client, id common.Hash) (*operators.Change, error) {
	set, err := client.Operators(ctx)
	if err != nil {
		return nil, callError(err)
	}
	for i := range set.Pending {
		if p := &set.Pending[i]; p.ID == id {
			return new(p.Change.Governed()), nil
		}
	}
	return waitingAmendment(ctx, client, id)
}

// submit signs a change and sends it.
func (a *app) submit(ctx context.Context, c *cli.Context, client *rpc.Client, key keys.Key, change operators.Change) error {
	setID, err := setID(ctx, c, client)
	if err != nil {
		return err
	}
	return a.approve(ctx, client, setID, key, change)
}

func (a *app) approve(ctx context.Context, client *rpc.Client, setID common.Hash, key keys.Key, change operators.Change) error {
	if err := a.checkReleases(ctx, client, change); err != nil {
		return err
	}
	if err := a.warnOfOrdering(ctx, client, change.Amendment.Params); err != nil {
		return err
	}
	if err := a.warnOfGasTokens(ctx, client, change); err != nil {
		return err
	}
	signed, err := operators.SignChangeWith(setID, change, key)
	if err != nil {
		return err
	}
	id, err := client.SubmitChange(ctx, signed)
	if err != nil {
		return callError(err)
	}
	fmt.Fprintf(a.Out, "%s\n%s, until slot %d; approved by %s\n", hexutil.Encode(id[:]), &change, change.Expiry, key.Address())
	return nil
}

// setID computes the set's ID from its genesis file. Without a file it asks the RPC.
func setID(ctx context.Context, c *cli.Context, client *rpc.Client) (common.Hash, error) {
	if path := c.Path(genesisFlag.Name); path != "" {
		g, err := operators.LoadGenesis(path)
		if err != nil {
			return common.Hash{}, fmt.Errorf("--%s: %w", genesisFlag.Name, err)
		}
		return g.ID(), nil
	}
	set, err := client.Operators(ctx)
	if err != nil {
		return common.Hash{}, callError(err)
	}
	return set.Set, nil
}
