package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	"github.com/ethereum-optimism/optimism/op-service/cliapp"
	"github.com/ethereum-optimism/optimism/op-service/cliiface"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// enumerations has two values for each flag that takes only some. The first is not its default.
var enumerations = map[string][2]string{
	"syncmode":      {"execution-layer", "consensus-layer"},
	"l1.rpckind":    {"alchemy", "standard"},
	"l2.enginekind": {"geth", "reth"},
	"log.level":     {"DEBUG", "INFO"},
	"log.format":    {"json", "text"},
	"pprof.type":    {"heap", "cpu"},
	"pprof.path":    {"one", "two"},
}

// sample returns two values of a flag, and the ways in which op-node may read it.
func sample(t *testing.T, f cli.Flag) (values [2]string, read func(cliiface.Context) []any) {
	name := f.Names()[0]
	numbers := [2]string{"77", "78"}
	words := [2]string{"one", "two"}
	switch f := f.(type) {
	case *cli.StringFlag, *cli.PathFlag:
		return words, func(c cliiface.Context) []any { return []any{c.String(name), c.Path(name)} }
	case *cli.GenericFlag:
		require.Contains(t, enumerations, name)
		return enumerations[name], func(c cliiface.Context) []any { return []any{c.String(name), c.Generic(name)} }
	case *cli.StringSliceFlag:
		return words, func(c cliiface.Context) []any { return []any{c.StringSlice(name)[0]} }
	case *cli.BoolFlag:
		return [2]string{fmt.Sprint(!f.Value), fmt.Sprint(f.Value)}, func(c cliiface.Context) []any { return []any{c.Bool(name)} }
	case *cli.DurationFlag:
		return [2]string{"7ms", "8ms"}, func(c cliiface.Context) []any { return []any{c.Duration(name)} }
	case *cli.IntFlag, *cli.UintFlag, *cli.Uint64Flag, *cli.Float64Flag:
		return numbers, func(c cliiface.Context) []any {
			return []any{c.Int(name), c.Uint(name), c.Uint64(name), c.Float64(name)}
		}
	}
	require.Failf(t, "op-supernode makes no vn.* flags of this type", "%T", f)
	return values, nil
}

// Every --vn.all flag, under each of its names and from the environment, reaches the chains that have no value of
// their own.
func TestEveryFlagForAllChains(t *testing.T) {
	chains := []uint64{901, 902}
	all := flags.All(chains)
	for _, f := range opnodeflags.Flags {
		name := f.Names()[0]
		check := func(t *testing.T, give func(value string) []string) {
			values, read := sample(t, f)
			// Only this flag's variants: the CLI library is slow with hundreds.
			variants := slices.DeleteFunc(flags.All(chains), func(f cli.Flag) bool { return !strings.HasSuffix(f.Names()[0], "."+name) })
			app := &cli.App{Flags: cliapp.ProtectFlags(variants), Action: func(ctx *cli.Context) error {
				for i, chain := range chains {
					args := virtualArgs(ctx, chain)
					require.True(t, args.IsSet(name))
					for _, have := range read(args) {
						require.Equal(t, values[i], fmt.Sprint(have), "chain %d", chain)
					}
				}
				return nil
			}}
			require.NoError(t, app.Run(append([]string{"op-node", "--vn.902." + name + "=" + values[1]}, give(values[0])...)))
		}
		forAll := all[slices.IndexFunc(all, func(f cli.Flag) bool { return f.Names()[0] == "vn.all."+name })]
		for _, alias := range forAll.Names() {
			t.Run(alias, func(t *testing.T) {
				check(t, func(value string) []string { return []string{"--" + alias + "=" + value} })
			})
		}
		for _, variable := range forAll.(cli.DocGenerationFlag).GetEnvVars() {
			t.Run(variable, func(t *testing.T) {
				check(t, func(value string) []string {
					t.Setenv(variable, value)
					return nil
				})
			})
		}
	}
}
