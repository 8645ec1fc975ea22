package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every way to change a package brings its tests, and every entry of the list names one of them.
func TestUpstreamsTestsAreRun(t *testing.T) {
	dirs, _, err := locate(repoRoot, t.Logf)
	require.NoError(t, err)
	for name, packages := range map[string]map[string]string{
		"op-geth":  {"cmd/utils": "inserted lines", "trie/trienode": "added files", "p2p/enode": "followed", "core/state/snapshot": "picks"},
		"optimism": {"op-node/rollup/status": "inserted lines", "op-service/log": "added files", "op-service/eth": "affected"},
	} {
		q := queueByName(name)
		var lines strings.Builder
		require.NoError(t, q.showTests(&lines, repoRoot, dirs))
		for dir, why := range packages {
			require.Contains(t, lines.String(), q.Module+"/"+dir+" ", why)
		}
		require.NotContains(t, lines.String(), "/accounts")
	}
}

func TestLeftOut(t *testing.T) {
	packages := map[string]testSources{
		"a": {upstreams: "func TestOne(\nfunc TestTwo(\n\tt.Run(\"a case (x)\", f)\n", ours: "func FuzzOurs(\n"},
		"b": {upstreams: "func TestOne(\n"},
	}
	lines := func(list string) (string, error) {
		entries, err := parseLeftOut([]byte(list))
		if err != nil {
			return "", err
		}
		var out strings.Builder
		err = queueByName("op-geth").writeTests(&out, packages, entries)
		return out.String(), err
	}
	out, err := lines("# why\nop-geth a TestOne TestTwo/a_case_(x)\noptimism b TestOne\n")
	require.NoError(t, err)
	require.Equal(t, gethModule+`/a '-skip=^TestOne$|^TestTwo$/^a_case_\(x\)$|^FuzzOurs$'`+"\n"+gethModule+"/b '-skip='\n", out)

	for list, refusal := range map[string]string{
		"# why\nop-geth b TestTwo\n":         ":2: TestTwo is none of upstream's tests",
		"# why\nop-geth a TestTwo/another\n": "TestTwo/another is none",
		"# why\nop-geth a FuzzOurs\n":        "FuzzOurs is none",
		"# why\nop-geth c TestOne\n":         "that run in c",
		"# why\n\nop-geth a TestOne\n":       ":3: expected a comment with the reason",
		"# why\ngeth a TestOne\n":            "expected `MODULE PACKAGE TEST…`",
	} {
		_, err := lines(list)
		require.ErrorContains(t, err, refusal)
	}
}
