// Package findings keeps a package's table of checks complete. It reads from the source what the package can report, so a new
// check needs no registering, and fails the table's test until a row makes it fail.
package findings

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// RequireAll fails unless each text that the package in dir gives to one of the reporters, which are names of functions or methods,
// is the format of something that was said. A format that only passes on another's text, such as "%s", matches anything.
func RequireAll(t *testing.T, said []string, dir string, reporters ...string) {
	t.Helper()
	formats, err := formatsIn(dir, reporters)
	require.NoError(t, err)
	require.NotEmpty(t, formats, "nothing in %s calls %v", dir, reporters)
	for _, f := range unsaid(formats, said) {
		t.Errorf("%s: no row of the table makes this check fail: %q", f.at, f.text)
	}
}

type format struct {
	at   token.Position
	text string
}

func unsaid(formats []format, said []string) []format {
	return slices.DeleteFunc(slices.Clone(formats), func(f format) bool { return slices.ContainsFunc(said, f.pattern().MatchString) })
}

var verb = regexp.MustCompile(`%(\[\d+\])?[-+# 0-9.]*[a-zA-Z]`)

func (f format) pattern() *regexp.Regexp {
	parts := verb.Split(f.text, -1)
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(part)
	}
	return regexp.MustCompile(strings.Join(parts, ".*"))
}

func formatsIn(dir string, reporters []string) ([]format, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	var formats []format
	positions := token.NewFileSet()
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			if call, ok := node.(*ast.CallExpr); ok && slices.Contains(reporters, nameOf(call.Fun)) {
				formats = append(formats, format{positions.Position(call.Pos()), longestText(call.Args)})
			}
		}
	}
	return slices.DeleteFunc(formats, func(f format) bool { return f.text == "" }), nil
}

func nameOf(function ast.Expr) string {
	switch f := function.(type) {
	case *ast.SelectorExpr:
		return f.Sel.Name
	case *ast.Ident:
		return f.Name
	}
	return ""
}

// longestText finds the format among the arguments, which may also have short names.
func longestText(args []ast.Expr) (longest string) {
	for _, arg := range args {
		if text := textOf(arg); text != anything && len(text) > len(longest) {
			longest = text
		}
	}
	return longest
}

// anything stands for a part of a text that is no literal.
const anything = "%v"

func textOf(expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return textOf(e.X) + textOf(e.Y)
		}
	}
	return anything
}
