package flags

import (
	"strings"

	"github.com/urfave/cli/v2"
)

// retired makes a flag that asks for what always holds. Operators' settings have it, so op-node accepts it, and never reads it.
func retired(name string) *cli.BoolFlag {
	variable := strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(name))
	return &cli.BoolFlag{Name: "shared-sequencer." + name, EnvVars: env(variable), Hidden: true, Category: Category}
}
