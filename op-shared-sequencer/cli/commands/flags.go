package commands

import (
	"strings"

	"github.com/urfave/cli/v2"
)

// Flags of several commands.
var (
	dataDirFlag  = &cli.PathFlag{Name: "data-dir", Usage: "The operator's --shared-sequencer.data-dir.", EnvVars: envVars("data-dir")}
	passwordFlag = &cli.PathFlag{Name: "password-file", Usage: "File whose first line is the password of the keys. Without it, the command asks for the password on a terminal.", TakesFile: true, EnvVars: envVars("password-file")}
)

// requirePaths refuses arguments that are not flags, and flags without a value.
func requirePaths(c *cli.Context, flags ...*cli.PathFlag) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	for _, f := range flags {
		if c.Path(f.Name) == "" {
			return usageError("--%s: missing: expected a path", f.Name)
		}
	}
	return nil
}

// cardArgs are the arguments of a command that takes operators' cards.
func cardArgs(c *cli.Context) ([]string, error) {
	for _, arg := range c.Args().Slice() {
		if strings.HasPrefix(arg, "-") {
			name, _, _ := strings.Cut(arg, "=") // its value may be secret
			return nil, usageError("%q is not a flag, and %s follows it: expected all flags first, then the cards", c.Args().First(), name)
		}
	}
	return c.Args().Slice(), nil
}
