package docs

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Messages, alerts, scripts and comments name a page by its path from the root, and a section by its anchor or in quotes.
func TestLinksFromCode(t *testing.T) {
	link := regexp.MustCompile(`\b((?:(?:docs|spec|ops|op-e2e|op-node|packages|client)/[\w/-]+|ARCHITECTURE|CHANGELOG|CONTRIBUTING|SECURITY)\.md)(?:#([\w-]+)|, "([A-Z][\w ]+)")?`)
	anchors := map[string][]string{}
	for _, p := range pages(t) {
		anchors[p.path] = headings(p)
	}
	seen := 0
	for _, file := range tree(t) {
		if path.Ext(file) == ".md" || strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
			continue
		}
		text, err := os.ReadFile(path.Join(root, file))
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, ".md") {
				continue
			}
			for _, m := range link.FindAllStringSubmatch(line, -1) {
				seen++
				known, exists := anchors[m[1]]
				anchor := m[2] + strings.ReplaceAll(strings.ToLower(m[3]), " ", "-")
				assert(t, exists && (anchor == "" || slices.Contains(known, anchor)), "%s refers to %s, which is not there", file, m[0])
			}
		}
	}
	require.Greater(t, seen, 100)
}

// Readers know releases by their names. Only the table of formats and a benchmark's provenance need commits.
func TestNoCommitHashes(t *testing.T) {
	hash := regexp.MustCompile(`(?:^|[^\w+])([0-9a-f]{7,12}|[0-9a-f]{40})\b`) // after a plus, it is part of a version
	other := regexp.MustCompile(`^(\d+|[a-f]+|ed25519)$`)
	excused := 0
	for _, p := range pages(t) {
		heading := ""
		for i, line := range strings.Split(p.text, "\n") {
			if strings.HasPrefix(line, "#") {
				heading = strings.ToLower(line)
			}
			for _, m := range hash.FindAllStringSubmatch(line, -1) {
				switch {
				case other.MatchString(m[1]):
				case strings.Contains(heading, "formats") && strings.HasPrefix(line, "|"),
					p.path == "docs/benchmarks.md" && strings.Contains(strings.ToLower(line), "commit"):
					excused++
				default:
					t.Errorf("%s:%d: %s looks like a commit: use the release's name from ops/releases", p.path, i+1, m[1])
				}
			}
		}
	}
	require.Greater(t, excused, 10)
}
