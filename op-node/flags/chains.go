package flags

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input/numberflag"
)

// ChainIDs finds the chains in the arguments, before the flags that depend on them can be made; if
// the arguments name none, in the environment. The first argument is the program's name. It also
// gives the arguments as upstream reads them: with the chains named once, in decimal.
func ChainIDs(args []string, getenv func(string) string) ([]uint64, []string, error) {
	name := "--" + snflags.ChainsFlag.Name
	var given, rest []string
	for i := 1; i < len(args); i++ {
		switch flag, value, ok := strings.Cut(args[i], "="); {
		case flag != name && flag != name[1:]:
			rest = append(rest, decimalPrefix(args[i]))
		case ok:
			given = append(given, value)
		case i+1 < len(args):
			i++
			given = append(given, args[i])
		}
	}
	if len(given) == 0 {
		given = []string{getenv(snflags.ChainsFlag.EnvVars[0])}
	}
	var ids []uint64
	for _, list := range given {
		more, err := input.ParseNumbers(list)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w: expected chain IDs, separated by commas", name, err)
		}
		for _, id := range more {
			if slices.Contains(ids, id) {
				return nil, nil, fmt.Errorf("%s: chain %d is named twice", name, id)
			}
			ids = append(ids, id)
		}
	}
	out := slices.Clone(args[:min(1, len(args))])
	if len(ids) > 0 {
		out = append(out, name+"="+numberflag.Decimal(ids))
	}
	return ids, append(out, rest...), nil
}

// hexPrefix begins a flag of a chain whose ID is written in hex.
var hexPrefix = regexp.MustCompile(`^(--?` + regexp.QuoteMeta(snflags.VNFlagNamePrefix) + `)(0[xX][0-9a-fA-F]+)\.`)

func decimalPrefix(arg string) string {
	m := hexPrefix.FindStringSubmatch(arg)
	if m == nil {
		return arg
	}
	id, err := input.ParseNumber(m[2])
	if err != nil {
		return arg
	}
	return fmt.Sprintf("%s%d.%s", m[1], id, arg[len(m[0]):])
}
