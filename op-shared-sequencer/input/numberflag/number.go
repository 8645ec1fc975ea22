// Package numberflag has the flags of a command line take numbers as people write them.
package numberflag

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Wrap has the flags of numbers take them as input.ParseNumber does, also from the environment.
func Wrap(all []cli.Flag) []cli.Flag {
	out := make([]cli.Flag, len(all))
	for i, f := range all {
		out[i] = f
		switch f.(type) {
		case *cli.IntFlag, *cli.Int64Flag, *cli.UintFlag, *cli.Uint64Flag, *cli.Uint64SliceFlag:
			n := f.(shown)
			out[i] = &number{shown: n, EnvVars: n.GetEnvVars()}
		}
	}
	return out
}

// shown is what the CLI library looks for in a flag.
type shown interface {
	cli.DocGenerationFlag
	cli.CategorizableFlag
	cli.VisibleFlag
	cli.RequiredFlag
	cli.ActionableFlag
}

type number struct {
	shown
	EnvVars []string // where upstream looks for them
}

// Apply implements cli.Flag.
func (f *number) Apply(set *flag.FlagSet) error {
	for _, name := range f.EnvVars {
		if text, ok := os.LookupEnv(name); ok {
			// The library reads the variable itself.
			if err := os.Setenv(name, plain(text)); err != nil {
				return fmt.Errorf("environment variable %s: %w", name, err)
			}
		}
	}
	if err := f.shown.Apply(set); err != nil {
		return err
	}
	if _, list := f.shown.(cli.DocGenerationSliceFlag); list {
		return nil // the library knows the values of lists by their type; op-node's ChainIDs makes those of --chains plain
	}
	for _, name := range f.Names() {
		at := set.Lookup(name)
		at.Value = numberValue{at.Value.(flag.Getter)}
	}
	return nil
}

type numberValue struct{ flag.Getter }

func (v numberValue) Set(text string) error { return v.Getter.Set(plain(text)) }

// plain has numbers in decimal. What is none is left for the flag to refuse.
func plain(text string) string {
	numbers, err := input.ParseNumbers(text)
	if err != nil {
		return text
	}
	return Decimal(numbers)
}

// Decimal is a list of numbers as upstream's flags read it.
func Decimal(numbers []uint64) string {
	out := make([]string, len(numbers))
	for i, n := range numbers {
		out[i] = strconv.FormatUint(n, 10)
	}
	return strings.Join(out, ",")
}
