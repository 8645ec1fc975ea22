package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// ARCHITECTURE.md's tables list all that the code has, and nothing else.
func TestArchitectureLists(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		return string(text)
	}
	files := strings.Join(tree(t), "\n")
	for _, list := range []struct {
		heading string
		column  int
		source  string
		name    string // matches a line of source, and captures a name that the column must have
	}{
		{"The stages of a subblock", 4, read("op-shared-sequencer/slots/timeline.go"), `\tStage\w+ +Stage = "(\w+)".*`},
		{"Folders", 0, files, `((?:internal/)?[\w-]+/).*\.go`},
		{"Patches to CometBFT", 0, files + "\n" + read("cometbft-patches/queue.patch"), `(?:cometbft-patches/|--- a/)(\w+)/.*\.go`},
	} {
		t.Run(list.heading, func(t *testing.T) {
			want := distinctCaptures(regexp.MustCompile(`(?m)^`+list.name+`$`), list.source)
			require.NotEmpty(t, want)

			_, section, found := strings.Cut(read("ARCHITECTURE.md"), "# "+list.heading+"\n")
			require.True(t, found, "ARCHITECTURE.md has no such heading")
			section, _, _ = strings.Cut(section, "\n#")
			var column strings.Builder
			for line := range strings.Lines(section) {
				if cells := strings.Split(line, "|")[1:]; len(cells) > list.column {
					column.WriteString(cells[list.column])
				}
			}
			require.Equal(t, want, distinctCaptures(inline, column.String()), "update this table in ARCHITECTURE.md")
		})
	}
}

// A group's doc.go lists the packages in it, and no others.
func TestGroupsListTheirPackages(t *testing.T) {
	files := strings.Join(tree(t), "\n")
	groups := distinctCaptures(regexp.MustCompile(`(?m)^(internal/\w+|op-shared-sequencer)/`), files)
	require.Greater(t, len(groups), 1)
	for _, group := range groups {
		doc, err := os.ReadFile(filepath.Join(root, group, "doc.go"))
		require.NoError(t, err)
		var listed []string
		for _, item := range distinctCaptures(regexp.MustCompile(`(?m)^//   - ([\w, ]+):`), string(doc)) {
			listed = append(listed, strings.Split(item, ", ")...)
		}
		require.ElementsMatch(t, distinctCaptures(regexp.MustCompile(`(?m)^`+group+`/(\w+)/.*\.go$`), files), listed, "update %s/doc.go", group)
	}
}

// distinctCaptures are the values of the pattern's first group, sorted.
func distinctCaptures(pattern *regexp.Regexp, text string) []string {
	var out []string
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
	slices.Sort(out)
	return slices.Compact(out)
}
