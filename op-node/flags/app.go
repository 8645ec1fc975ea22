package flags

import (
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/cliapp"
)

// ForApp is All as a cli.App should get it.
func ForApp(chains []uint64) []cli.Flag {
	all := cliapp.ProtectFlags(All(chains))
	for i, f := range all {
		full := f.(fullFlag)
		all[i] = &named{fullFlag: full, names: f.Names(), EnvVars: full.GetEnvVars()}
	}
	return all
}

// fullFlag is what the CLI library looks for in a flag.
type fullFlag interface {
	cli.DocGenerationFlag
	cli.CategorizableFlag
	cli.ActionableFlag
}

// named remembers a flag's names. The library finds a flag by asking all others for theirs, which runs a regular
// expression each time, and every chain adds more than a hundred flags.
type named struct {
	fullFlag
	names   []string
	EnvVars []string // where upstream looks for them
}

func (f *named) Names() []string { return f.names }
