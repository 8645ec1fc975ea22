package flags

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
)

func TestFindingAFlagIsCheap(t *testing.T) {
	app := &cli.App{Flags: ForApp([]uint64{901, 902}), Action: func(c *cli.Context) error {
		require.Less(t, testing.AllocsPerRun(3, func() { c.IsSet(Enabled.Name) }), 50.0, "no work for each of the other flags")
		return nil
	}}
	require.NoError(t, app.Run([]string{"op-node"}))
}

func TestForAppKeepsTheHelp(t *testing.T) {
	help := func(all []cli.Flag) string {
		var out strings.Builder
		require.NoError(t, (&cli.App{Flags: all, Writer: &out}).Run([]string{"op-node", "--help"}))
		return out.String()
	}
	require.Equal(t, help(All(nil)), help(ForApp(nil)))
}
