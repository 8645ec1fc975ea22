package numberflag

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
)

// A flag of a number takes it in each form, and says no to anything else.
func TestNumbers(t *testing.T) {
	read := func(args ...string) (got [4]int64, err error) {
		app := cli.NewApp()
		app.Writer, app.ErrWriter, app.ExitErrHandler = io.Discard, io.Discard, func(*cli.Context, error) {}
		app.Flags = Wrap([]cli.Flag{
			&cli.IntFlag{Name: "a", Value: 3}, &cli.Uint64Flag{Name: "b", EnvVars: []string{"TEST_NUMBERS_B"}},
			&cli.Int64Flag{Name: "c", Value: -1}, &cli.UintFlag{Name: "d"}, &cli.StringFlag{Name: "e"},
		})
		app.Action = func(c *cli.Context) error {
			got = [4]int64{int64(c.Int("a")), int64(c.Uint64("b")), c.Int64("c"), int64(c.Uint("d"))}
			require.Equal(t, c.String("e"), c.Value("e"))
			require.EqualValues(t, c.Int("a"), c.Value("a"))
			return nil
		}
		return got, app.RunContext(t.Context(), append([]string{"test"}, args...))
	}
	for _, c := range []struct {
		env  string
		args []string
		want [4]int64
	}{
		{"", nil, [4]int64{3, 0, -1, 0}},
		{"", []string{"--a=901", `--b="901"`, "--c", "0x385", "--d", "0901", "--e", `"1"`}, [4]int64{901, 901, 901, 901}},
		{`"0x385"`, []string{"--c=-2"}, [4]int64{3, 901, -2, 0}},
		{"0901", []string{"--a=-5"}, [4]int64{-5, 901, -1, 0}},
	} {
		t.Setenv("TEST_NUMBERS_B", c.env)
		got, err := read(c.args...)
		require.NoError(t, err)
		require.Equal(t, c.want, got, "%q %q", c.env, c.args)
	}
	for _, bad := range []string{"--a=9,01", "--b=-1", "--c=ten", "--d=1.5"} {
		_, err := read(bad)
		require.ErrorContains(t, err, "invalid value", bad)
	}
	t.Setenv("TEST_NUMBERS_B", "ten")
	_, err := read()
	require.ErrorContains(t, err, "TEST_NUMBERS_B")
}
