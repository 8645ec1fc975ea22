package docs

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write what is generated of docs/*.md")

// TestGenerated: what is generated of the pages is what the code says. `make docs` writes it.
func TestGenerated(t *testing.T) {
	for _, c := range []struct {
		file, begin, end string // the lines around what is generated
		make             func(*testing.T) string
	}{
		{"limits.md", "<!-- errors: written by make docs -->\n", "<!-- end of errors -->\n", errorTable},
	} {
		t.Run(c.file, func(t *testing.T) {
			path := filepath.Join(root, "docs", c.file)
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			before, rest, ok := strings.Cut(string(text), c.begin)
			require.True(t, ok, "%s has no line %s", c.file, c.begin)
			_, after, ok := strings.Cut(rest, c.end)
			require.True(t, ok, "%s has no line %s", c.file, c.end)
			want := before + c.begin + c.make(t) + c.end + after
			if *update {
				require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
				return
			}
			require.Equal(t, want, string(text), "docs/%s is stale: run make docs", c.file)
		})
	}
}

func cell(text string) string {
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "|", `\|`)
}

// errorTable has the constants Code… of package client, with their comments.
func errorTable(t *testing.T) string {
	files, err := filepath.Glob(filepath.Join(root, "client", "*.go"))
	require.NoError(t, err)
	var rows []string
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		require.NoError(t, err)
		ast.Inspect(parsed, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || !strings.HasPrefix(spec.Names[0].Name, "Code") || len(spec.Values) != 1 {
				return true
			}
			name := spec.Names[0].Name
			code, err := strconv.Atoi(types.ExprString(spec.Values[0]))
			require.NoError(t, err, "%s is not a number", name)
			meaning := strings.TrimPrefix(cell(spec.Doc.Text()+" "+spec.Comment.Text()), name+": ")
			require.NotEmpty(t, meaning, "%s has no comment", name)
			rows = append(rows, fmt.Sprintf("| %d | %s |\n", code, meaning))
			return true
		})
	}
	require.Greater(t, len(rows), 10)
	return "| code | meaning |\n|---|---|\n" + strings.Join(rows, "")
}
