package commands

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// released names a file that init or genesis of dfa1902 wrote.
func released(name string) string { return filepath.Join("testdata", "dfa1902", name) }

func TestGenesisOfCards(t *testing.T) {
	var out string
	genesis := func(cards ...string) result {
		out = filepath.Join(t.TempDir(), "operators.json")
		return run(t, append([]string{"genesis", "--out", out, "--set=ours", "--chains=10,130", "--time=2026-01-02T03:04:05Z", "--param=version=1"}, cards...)...)
	}
	dir := t.TempDir()
	alice := released("alice.json")
	bob := content(t, "", released("bob.json"))
	download := save(t, dir, "card (1).json", "\ufeff"+strings.ReplaceAll(bob, "\n", "\r\n"))
	for _, card := range []string{released("bob.json"), save(t, dir, "a=b,c/bob/card.json", bob), "bob=" + download + ",1"} {
		require.Contains(t, genesis(alice, card).ok(t), "0x0f1f5801246ac1ba9fe8911208e1bf2c843b654cc1eb06dea1bc09b89dbe20cd", "the ID that dfa1902 printed")
		require.Equal(t, content(t, "", released("operators.json")), content(t, "", out))
	}

	genesis(alice + ",3").ok(t)
	g, err := operators.LoadGenesis(out)
	require.NoError(t, err)
	require.EqualValues(t, 3, g.Operators[0].Power)
	change, err := parseChange([]string{"add", alice + ",3"})
	require.NoError(t, err)
	require.Equal(t, &operators.Change{Kind: operators.AddOperator, Operator: g.Operators[0]}, change)

	for card, want := range map[string]string{
		download: "the full form is <name>=<card>", released("bob.json,0"): "power 0", released("operators.json"): "expected the card.json",
		write(t, strings.ReplaceAll(bob, "bob.", "alice.")): "both listen at alice.example:26656",
		write(t, `{"address":"`+mistyped+`"}`):              "wrong checksum", "--set=other": "all flags first", "nobody.json": "no such file",
	} {
		genesis(alice, card).fails(t, ExitUsage, want)
		require.NoFileExists(t, out)
	}
}
