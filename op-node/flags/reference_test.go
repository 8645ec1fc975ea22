package flags

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
)

var update = flag.Bool("update", false, "write the table of docs/configuration.md")

// The generated part of the page is between these lines.
const (
	referenceBegin = "<!-- flags: written by make docs -->\n"
	referenceEnd   = "<!-- flags end -->\n"
)

// TestDocument fails if docs/configuration.md does not say what the flags say.
func TestDocument(t *testing.T) {
	page := filepath.Join("..", "..", "docs", "configuration.md")
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	before, rest, ok := strings.Cut(string(text), referenceBegin)
	require.True(t, ok, "%s has no line %q", page, referenceBegin)
	table, after, ok := strings.Cut(rest, referenceEnd)
	require.True(t, ok, "%s has no line %q", page, referenceEnd)

	want := reference(t, SharedSequencer)
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(before+referenceBegin+want+referenceEnd+after), 0o644))
		return
	}
	require.Equal(t, want, table, "docs/configuration.md is stale: run make docs")
}

// reference is a table of flags in Markdown, without what all names begin with. The page says how a
// flag's variable is called.
func reference(t *testing.T, all []cli.Flag) string {
	const prefix = "shared-sequencer."
	var b strings.Builder
	fmt.Fprintf(&b, "| `--%s…` | default | meaning |\n|---|---|---|\n", prefix)
	cell := strings.NewReplacer("|", `\|`, "<", "&lt;", "\n", " ")
	for _, f := range all {
		if !f.(cli.VisibleFlag).IsVisible() {
			continue
		}
		var names, variables []string
		for _, full := range f.Names() {
			name, ok := strings.CutPrefix(full, prefix)
			require.True(t, ok, "%s does not begin with %s", full, prefix)
			names = append(names, name)
			variables = append(variables, env(strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(name)))...)
		}
		d, ok := f.(cli.DocGenerationFlag)
		require.True(t, ok, "%T", f)
		require.Equal(t, variables, d.GetEnvVars())
		value := strings.Trim(d.GetDefaultText(), `"`)
		if value != "" && !strings.Contains(value, " ") {
			value = "`" + value + "`" // a value, not a sentence about it
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", strings.Join(names, "`, alias `"), cell.Replace(value), strings.TrimSuffix(cell.Replace(d.GetUsage()), "."))
	}
	return b.String()
}
