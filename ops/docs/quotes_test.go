package docs

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// app has the suites that `make test-dev` runs.
const app = "packages/dev-e2e/app/"

// apps are the folders that pages quote, by the prefix of a file's name in a quote.
var apps = map[string]string{"": app, "tokens:": "packages/tokens-e2e/"}

var (
	// quote captures its first line, a file of the app, and perhaps a region of that file.
	quote  = regexp.MustCompile(`(?s)(<!-- make docs quotes ([\w./:]+)(?:#([\w-]+))? -->\n).*?` + endOfQuote)
	region = regexp.MustCompile(`(?ms)^( *)// #region ([\w-]+)\n(.*?)^ *// #endregion\n`)
)

const endOfQuote = "<!-- end of quote -->\n"

// Pages show the app's code as its suites run it, and no region of the app is left unquoted. `make docs` writes the quotes.
func TestGeneratedQuotes(t *testing.T) {
	quoted := map[string]bool{}
	for _, p := range pages(t) {
		want := quote.ReplaceAllStringFunc(p.text, func(old string) string {
			m := quote.FindStringSubmatch(old)
			quoted[m[2]+"#"+m[3]] = true
			return m[1] + "\n" + quoteOf(t, m[2], m[3]) + "\n" + endOfQuote
		})
		if *update && want != p.text {
			require.NoError(t, os.WriteFile(path.Join(root, p.path), []byte(want), 0o644))
			continue
		}
		require.Equal(t, want, p.text, "%s is stale: run make docs", p.path)
	}
	require.NotEmpty(t, quoted)
	for _, file := range tree(t) {
		for prefix, folder := range apps {
			if name, ok := strings.CutPrefix(file, folder); ok {
				for _, m := range region.FindAllStringSubmatch(readApp(t, prefix+name), -1) {
					assert(t, quoted[prefix+name+"#"+m[2]], "no page quotes the region %s of %s", m[2], file)
				}
			}
		}
	}
}

// These pages promise that a test runs each of their examples.
func TestExamplesAreQuotes(t *testing.T) {
	for _, name := range []string{"docs/outcomes.md", "docs/sync-rules.md"} {
		text, err := os.ReadFile(path.Join(root, name))
		require.NoError(t, err)
		for _, m := range fence.FindAllStringSubmatch(quote.ReplaceAllString(string(text), ""), -1) {
			assert(t, m[1] == "mermaid", "%s: move this example into %s, and quote it:\n%s", name, app, m[2])
		}
	}
}

// quoteOf returns the Markdown for a region of a file, or for the whole file if name is empty.
func quoteOf(t *testing.T, file, name string) string {
	block := func(code string) string {
		language := map[string]string{".sol": "solidity", ".ts": "ts", ".mjs": "js"}[path.Ext(file)]
		return "```" + language + "\n" + code + "```\n"
	}
	if name == "" {
		_, inApp := locate(file)
		return fmt.Sprintf("Save this as **%s**:\n\n%s", inApp, block(readApp(t, file)))
	}
	for _, m := range region.FindAllStringSubmatch(readApp(t, file), -1) {
		if m[2] == name {
			indentation := regexp.MustCompile("(?m)^" + m[1])
			return block(indentation.ReplaceAllString(m[3], ""))
		}
	}
	t.Fatalf("%s has no region %s", file, name)
	return ""
}

func readApp(t *testing.T, file string) string {
	folder, inApp := locate(file)
	code, err := os.ReadFile(path.Join(root, folder, inApp))
	require.NoError(t, err)
	return string(code)
}

// locate splits a file's name in a quote into its app's folder, and its path there.
func locate(file string) (folder, inApp string) {
	end := strings.Index(file, ":") + 1
	return apps[file[:end]], file[end:]
}
