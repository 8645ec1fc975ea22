package docs

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whatever the threat model or the list of attacks says that a party cannot do is a row of a table, with tests that exist.
func TestEveryCannotIsTried(t *testing.T) {
	const header = "| cannot | tried by |"
	var (
		definition = regexp.MustCompile(`(?m)^(?:func|    function) ((?:Test|test|invariant)\w+)\(`)
		reference  = regexp.MustCompile("`(\\w+\\.(?:Test|test|invariant)\\w+)`")
		denial     = regexp.MustCompile(`(?i)\b(cannot|can't|can not|can never|unable to|impossible)\b`)
	)
	read := func(file string) string {
		text, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		return string(text)
	}
	defined := map[string]bool{}
	for _, f := range tree(t) {
		owner, forge := strings.CutSuffix(path.Base(f), ".t.sol")
		if !forge {
			owner = path.Base(path.Dir(f))
		}
		if forge || strings.HasSuffix(f, "_test.go") {
			for _, m := range definition.FindAllStringSubmatch(read(f), -1) {
				defined[owner+"."+m[1]] = true
			}
			for _, m := range systemPart.FindAllStringSubmatch(read(f), -1) {
				defined[owner+".Test"+m[1]] = true
			}
		}
	}
	claims := 0
	for _, file := range []string{"docs/threat-model.md", "spec/threats.md"} {
		inTable := false
		for i, line := range strings.Split(read(file), "\n") {
			tests := reference.FindAllStringSubmatch(line, -1)
			for _, m := range tests {
				assert(t, defined[m[1]], "%s:%d: there is no %s", file, i+1, m[1])
			}
			inTable = line == header || (inTable && strings.HasPrefix(line, "|"))
			switch {
			case !inTable:
				assert(t, !denial.MatchString(line), "%s:%d: a claim without a test: move it into a table %q of spec/threats.md", file, i+1, header)
			case line != header && !strings.HasPrefix(line, "|--"):
				claims++
				assert(t, len(tests) > 0, "%s:%d: name a test that tries this, as `package.TestName`", file, i+1)
			}
		}
	}
	require.Greater(t, claims, 20)
}
