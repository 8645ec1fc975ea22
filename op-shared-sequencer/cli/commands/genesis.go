package commands

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	outFlag     = &cli.PathFlag{Name: "out", Usage: "Genesis file to write.", Value: "operators.json", EnvVars: envVars("out")}
	setFlag     = &cli.StringFlag{Name: "set", Usage: "Name of the set.", EnvVars: envVars("set")}
	entryFlag   = &cli.StringSliceFlag{Name: "operator", Usage: "An operator without a card, as <name>=<address>,<consensus key>,<power> (repeatable). keys show prints the address and the consensus key.", EnvVars: envVars("operator")}
	entryChains = &cli.StringSliceFlag{Name: "chains", Usage: "IDs of the chains that the set sequences (repeatable or comma-separated).", EnvVars: envVars("chains")}
	timeFlag    = &cli.TimestampFlag{Name: "time", Layout: time.RFC3339, Usage: "Genesis time, as 2006-01-02T15:04:05Z. Default: now.", EnvVars: envVars("time")}
)

func (a *app) genesisCommand() *cli.Command {
	return &cli.Command{
		Name: "genesis", Usage: "write the genesis file of a set, with its operators and chains. All operators use the same file",
		ArgsUsage: "[<name>=]<card>[,<power>]...",
		Description: "Each argument is a card that init wrote. The name is that of the file (alice.json) or of its directory (alice/card.json), and the power is 1, unless they are given. " +
			"The parameters are those on the card of init --hand-over, or the defaults, unless --param sets them.",
		Flags: flagSet(outFlag, setFlag, entryFlag, entryChains, timeFlag, paramFlag), Action: a.makeGenesis,
	}
}

func (a *app) makeGenesis(c *cli.Context) error {
	cards, err := cardArgs(c)
	if err != nil {
		return err
	}
	g := &operators.Genesis{Set: c.String(setFlag.Name), Time: a.Now().UTC().Truncate(time.Second)}
	if t := c.Timestamp(timeFlag.Name); t != nil {
		g.Time = t.UTC()
	}
	var first *card.Card // of the solo operator whose chains the set takes over
	byEndpoint := map[string]string{}
	for _, arg := range cards {
		o, read, err := operatorOfCard(arg)
		if errors.Is(err, errNoOperator) { // so that all cards can be in one directory
			continue
		}
		if err != nil {
			return usageError("%w", err)
		}
		if read.Gossip != nil {
			if first != nil {
				return usageError("the cards of %s and %s both have init --hand-over: a set takes over from one operator", first.Address, read.Address)
			}
			first = read
		}
		at := read.Endpoint()
		if other, ok := byEndpoint[at]; ok {
			return usageError("%s and %s both listen at %s: expected one card for each operator, and init --port-offset for those on one machine", other, arg, at)
		}
		byEndpoint[at] = arg
		g.Operators = append(g.Operators, *o)
	}
	base, assignments := protocol.Default(), c.StringSlice(paramFlag.Name)
	if first != nil {
		base = cmp.Or(first.Params, base) // the card of an earlier release has none
		g.Chosen = assignedNames(assignments)
	}
	if g.Params, err = genesisParams(base, assignments); err != nil {
		return usageError("--%s: %w", paramFlag.Name, err)
	}
	// The library splits values at commas, so an operator has three of them.
	for parts := range slices.Chunk(c.StringSlice(entryFlag.Name), 3) {
		o, err := parseOperator(parts)
		if err != nil {
			return usageError("--%s: %w", entryFlag.Name, err)
		}
		g.Operators = append(g.Operators, *o)
	}
	chains, err := input.ParseNumbers(strings.Join(c.StringSlice(entryChains.Name), ","))
	if err != nil {
		return usageError("--%s: %w", entryChains.Name, err)
	}
	for _, id := range chains {
		g.Chains = append(g.Chains, sequence.ChainID(id))
	}
	if err := checkChains(g.Params, chains); err != nil {
		return usageError("--%s: %w", paramFlag.Name, err)
	}
	out := c.Path(outFlag.Name)
	if exists(out) {
		return fmt.Errorf("--%s: %s exists: a set that began with it goes on with it only", outFlag.Name, out)
	}
	if err := g.Write(out); err != nil {
		return err
	}
	fmt.Fprintf(a.Out, "%s: set %s (%s) of %d operators, the same file for all of them\n", out, g.Set, g.ID(), len(g.Operators))
	for _, o := range g.Operators {
		fmt.Fprintf(a.Out, "  %s  power %d  %s\n", o.Address, o.Power, o.Name)
	}
	if g.Params.Agreed() {
		fmt.Fprintf(a.Out, "Its parameters, which replace op-node's flags of the same names (--%s sets them):\n  %s\n", paramFlag.Name, g.Params.InForce().WithDefaults())
	}
	return nil
}

var errNoOperator = errors.New("it is the card of a follower or a sentry")

var cardArg = regexp.MustCompile(`(?s)^(?:([^=/]+)=)?(.*?)(?:,([^,/.]*))?$`)

// operatorOfCard reads [<name>=]<card>[,<power>]. It also returns the card.
func operatorOfCard(arg string) (*operators.Operator, *card.Card, error) {
	m := cardArg.FindStringSubmatch(arg)
	path, err := filepath.Abs(m[2])
	if err != nil {
		return nil, nil, err
	}
	c, err := card.Read(path)
	if err != nil {
		return nil, nil, err
	}
	if !c.IsOperator() && c.ConsensusKey == (operators.ConsensusKey{}) {
		return nil, nil, fmt.Errorf("%s: %w", arg, errNoOperator)
	}
	name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	if filepath.Base(path) == card.File {
		name = filepath.Base(filepath.Dir(path))
	}
	o, err := newOperator(cmp.Or(m[1], name), c.Address.Hex(), c.ConsensusKey.String(), cmp.Or(m[3], "1"))
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w (the full form is <name>=<card>,<power>)", arg, err)
	}
	return o, c, nil
}

// parseOperator reads <name>=<address>, <consensus key> and <power>.
func parseOperator(parts []string) (*operators.Operator, error) {
	name, address, ok := strings.Cut(parts[0], "=")
	if !ok || len(parts) != 3 {
		return nil, fmt.Errorf("%q: expected <name>=<address>,<consensus key>,<power>", strings.Join(parts, ","))
	}
	return newOperator(name, address, parts[1], parts[2])
}

func newOperator(name, address, key, power string) (*operators.Operator, error) {
	o := &operators.Operator{Name: name}
	var err error
	if o.Address, err = input.ParseAddress(address); err != nil {
		return nil, err
	}
	if err := o.ConsensusKey.UnmarshalText([]byte(key)); err != nil {
		return nil, fmt.Errorf("consensus key %q: expected 0x and 64 hex digits", key)
	}
	if o.Power, err = parseNumber("power", power); err != nil {
		return nil, err
	}
	return o, o.Check()
}
