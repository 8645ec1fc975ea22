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

// RequireAll fails unless each text that a package or file gives to one of the reporters, which are names of functions or methods,
// is the format of something that was said. A format without words, which only passes on another's text, matches anything.
func RequireAll(t *testing.T, said []string, source string, reporters ...string) {
	t.Helper()
	formats, err := formatsIn(source, reporters)
	require.NoError(t, err)
	require.NotEmpty(t, formats, "nothing in %s calls %v", source, reporters)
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

func formatsIn(source string, reporters []string) ([]format, error) {
	if filepath.Ext(source) != ".go" {
		source = filepath.Join(source, "*.go")
	}
	paths, err := filepath.Glob(source)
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
		known := constants{}
		for node := range ast.Preorder(file) {
			if declared, ok := node.(*ast.GenDecl); ok && declared.Tok == token.CONST {
				known.add(declared)
			}
			if call, ok := node.(*ast.CallExpr); ok && slices.Contains(reporters, nameOf(call.Fun)) {
				formats = append(formats, format{positions.Position(call.Pos()), known.formatIn(call.Args)})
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

// constants are the texts that a file has declared so far, by name.
type constants map[string]string

func (c constants) add(declared *ast.GenDecl) {
	for _, spec := range declared.Specs {
		values := spec.(*ast.ValueSpec)
		for i, value := range values.Values {
			c[values.Names[i].Name] = c.textOf(value)
		}
	}
}

// formatIn is the first argument with several words. One before it may be a name.
func (c constants) formatIn(args []ast.Expr) string {
	for _, arg := range args {
		if text := c.textOf(arg); strings.Contains(text, " ") {
			return text
		}
	}
	return ""
}

// textOf has a verb for each part that is no constant.
func (c constants) textOf(expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.Ident:
		if text, ok := c[e.Name]; ok {
			return text
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return c.textOf(e.X) + c.textOf(e.Y)
		}
	}
	return "%v"
}
