// Package docs holds what the Markdown files say against the repository: links and their
// anchors, flags, make targets, files, tests.
package docs

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	upstreamflags "github.com/ethereum-optimism/optimism/op-node/flags"
	"github.com/ethereum-optimism/optimism/op-supernode/flags"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	opnodeflags "github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

const root = "../.."

// page is a Markdown file.
type page struct {
	path string // from the root
	text string
	code []string // inline code, and fenced blocks that are not a diagram
	rest string   // text without code
}

var (
	fence  = regexp.MustCompile("(?ms)^ *```([a-z]*)\n(.*?)^ *```")
	inline = regexp.MustCompile("`([^`]+)`")
	indent = regexp.MustCompile(`(?m)^ {4,}\S.*$`)
)

func pages(t *testing.T) []page {
	t.Helper()
	var out []page
	for _, path := range tree(t) {
		if filepath.Ext(path) != ".md" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, path))
		require.NoError(t, err)
		p := page{path: path, text: string(text)}
		p.rest = fence.ReplaceAllStringFunc(p.text, func(block string) string {
			if m := fence.FindStringSubmatch(block); m[1] != "mermaid" {
				p.code = append(p.code, m[2])
			}
			return ""
		})
		p.rest = inline.ReplaceAllStringFunc(p.rest, func(code string) string {
			p.code = append(p.code, strings.Trim(code, "`"))
			return "``"
		})
		p.code = append(p.code, indent.FindAllString(p.rest, -1)...)
		out = append(out, p)
	}
	require.Greater(t, len(out), 15)
	return out
}

// tree are the files of the repository, from its root.
func tree(t *testing.T) []string {
	t.Helper()
	var out []string
	require.NoError(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			if slices.Contains([]string{"build", "bin", ".git", "packages/sdk/contracts"}, rel) || slices.Contains([]string{"node_modules", "dist", "dist-test"}, d.Name()) {
				return filepath.SkipDir
			}
			return nil
		}
		out = append(out, filepath.ToSlash(rel))
		return nil
	}))
	return out
}

func TestLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)\s]+)\)`)
	anchors := map[string][]string{}
	all := pages(t)
	for _, p := range all {
		anchors[p.path] = headings(p)
	}
	for _, p := range all {
		for _, m := range link.FindAllStringSubmatch(p.rest, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := p.path
			if file != "" {
				target = filepath.ToSlash(filepath.Join(filepath.Dir(p.path), file))
			}
			_, err := os.Stat(filepath.Join(root, target))
			if !assert(t, err == nil, "%s links to %s, which is not there", p.path, m[1]) || anchor == "" {
				continue
			}
			assert(t, slices.Contains(anchors[target], anchor), "%s links to %s: %s has no such heading", p.path, m[1], target)
		}
	}
}

// headings are the anchors of a page's headings, as GitHub makes them.
func headings(p page) []string {
	text := fence.ReplaceAllString(p.text, "")
	drop := regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	var out []string
	for _, m := range regexp.MustCompile(`(?m)^#{1,6} +(.*?) *$`).FindAllStringSubmatch(text, -1) {
		out = append(out, strings.ReplaceAll(drop.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return out
}

func assert(t *testing.T, ok bool, format string, args ...any) bool {
	t.Helper()
	if !ok {
		t.Errorf(format, args...)
	}
	return ok
}

// programs say whether they have a flag. op-node's are made as it starts; the others' names
// stand in their source.
func programs(t *testing.T) map[string]func(string) bool {
	t.Helper()
	names := func(all []cli.Flag) func(string) bool {
		known := map[string]bool{"help": true, "version": true}
		for _, f := range all {
			for _, n := range f.Names() {
				known[n] = true
			}
		}
		return func(name string) bool { return known[name] }
	}
	source := func(dirs ...string) func(string) bool {
		var all strings.Builder
		defer func() { require.NotZero(t, all.Len(), dirs) }()
		for _, dir := range dirs {
			files, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
			require.NoError(t, err)
			for _, f := range files {
				text, err := os.ReadFile(f)
				require.NoError(t, err)
				all.Write(text)
			}
		}
		return func(name string) bool {
			return name == "help" || name == "version" || strings.Contains(all.String(), `"`+name+`"`)
		}
	}
	const geth, optimism = "build/upstream/op-geth/", "build/upstream/optimism/"
	return map[string]func(string) bool{
		"op-node":             names(opnodeflags.All([]uint64{901, 902, 903})),
		"read-safe-heads":     source("op-node/cmd"),
		"write-safe-heads":    source("op-node/cmd"),
		"op-supernode":        names(flags.FullDynamicFlags([]uint64{901, 902})),
		"op-shared-sequencer": source("op-shared-sequencer/cli/commands", "op-shared-sequencer/cli/internal/registrycmd", "op-shared-sequencer/cli/remote", "op-shared-sequencer/cli/program"),
		"sharedseq":           source("op-shared-sequencer/cli/remote", "op-shared-sequencer/cli/program"),
		"op-geth":             source(geth+"cmd/geth", geth+"cmd/utils", geth+"internal/debug"),
		"devnet":              source("op-e2e/cmd/devnet", "internal/dev/command"),
		"sharedseq-dev":       source("internal/dev/command"),
		"a Light CL":          func(name string) bool { return name == upstreamflags.L2FollowSource.Name },
		"op-batcher":          source(optimism+"op-batcher/flags", optimism+"op-service/txmgr"),
		"op-challenger":       source(optimism+"op-challenger/flags", optimism+"op-service/txmgr"),
		"op-proposer":         source(optimism+"op-proposer/flags", optimism+"op-service/txmgr"),
	}
}

func TestFlags(t *testing.T) {
	known := programs(t)
	some := func(name string) bool {
		for _, has := range known {
			if has(name) {
				return true
			}
		}
		return false
	}
	flag := regexp.MustCompile(`^[("]*--([a-z][a-z0-9.-]*[a-z0-9])(…|[.-]\*|\.[X…])?`)
	// What follows `make devnet ARGS="` and `check-config --` are flags of other programs.
	plain := strings.NewReplacer("\\\n", " ", "<chain>", "901", "vn.X.", "vn.901.", `ARGS="`, "devnet ", " -- ", " op-node ")
	seen := 0
	for _, p := range pages(t) {
		for _, code := range p.code {
			for _, command := range regexp.MustCompile(`[|;\n]|&&|\$\(`).Split(plain.Replace(code), -1) {
				has, foreign := some, false
				for i, word := range strings.Fields(command) {
					program, m := path.Base(word), flag.FindStringSubmatch(word)
					switch {
					case known[program] != nil:
						has, foreign = known[program], false
					case i == 0 && m == nil:
						foreign = true // another program's
					case m != nil && m[2] == "" && !foreign: // with an end it is the name of a group
						seen++
						assert(t, has(m[1]), "%s: --%s is not a flag: %s", p.path, m[1], strings.TrimSpace(command))
					}
				}
			}
		}
	}
	require.Greater(t, seen, 100)
}

func TestMake(t *testing.T) {
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	require.NoError(t, err)
	command := regexp.MustCompile(`\bmake((?: +(?:[A-Z_]+=(?:"[^"]*"|\S*)|[a-z][a-z0-9-]*))+)`)
	word := regexp.MustCompile(`([A-Z_]+)=(?:"[^"]*"|\S*)|[a-z][a-z0-9-]*`)
	seen := 0
	for _, p := range pages(t) {
		for _, code := range p.code {
			for _, m := range command.FindAllStringSubmatch(code, -1) {
				for _, w := range word.FindAllStringSubmatch(m[1], -1) {
					seen++
					if w[1] != "" {
						assert(t, regexp.MustCompile(`\b`+w[1]+`\b`).Match(makefile) || w[1] == "START_DOCKERD" || w[1] == "UPDATE_SCREENSHOT", "%s: make has no variable %s", p.path, w[1])
					} else {
						assert(t, regexp.MustCompile(`(?m)^`+w[0]+`:`).Match(makefile), "%s: make has no target %s: %s", p.path, w[0], m[0])
					}
				}
			}
		}
	}
	require.Greater(t, seen, 30)
}

// upstream has the patched trees: tables of the patch queues name their files.
var upstream = []string{"build/upstream/op-geth", "build/upstream/optimism", "build/upstream/cometbft"}

func TestFiles(t *testing.T) {
	tree := tree(t)
	// find has all files whose paths end so: most are called by their names alone.
	find := func(name string) (found []string) {
		for _, f := range tree {
			if strings.HasSuffix("/"+f, "/"+name) {
				found = append(found, f)
			}
		}
		for _, dir := range upstream {
			if _, err := os.Stat(filepath.Join(root, dir, name)); err == nil {
				found = append(found, dir+"/"+name)
			}
		}
		return found
	}
	var top []string // what a path of the repository begins with
	for _, f := range tree {
		if dir, _, ok := strings.Cut(f, "/"); ok && !slices.Contains(top, dir) {
			top = append(top, dir)
		}
	}
	file := regexp.MustCompile(`^[\w./-]+\.(go|sol|ts|js|mjs|sh|patch|yaml|txt)$`)
	dir := regexp.MustCompile(`^([\w-]+)/[\w./-]*[a-z]/?$`)
	// What is in a file is named right after it: `next.go` `choose`.
	parts := regexp.MustCompile("`([\\w./-]+\\.go)`((?:,? `\\w+`)+)")
	seen := 0
	for _, p := range pages(t) {
		for _, code := range p.code {
			if file.MatchString(code) {
				seen++
				name := code
				for strings.HasPrefix(name, "../") {
					name = name[3:]
				}
				assert(t, len(find(name)) > 0, "%s: there is no file %s", p.path, code)
			} else if m := dir.FindStringSubmatch(code); m != nil && slices.Contains(top, m[1]) && !strings.Contains(code, ".") {
				seen++
				found := false
				for _, in := range append([]string{""}, upstream...) {
					_, err := os.Stat(filepath.Join(root, in, code))
					found = found || err == nil
				}
				assert(t, found, "%s: there is no directory %s", p.path, code)
			}
		}
		for _, m := range parts.FindAllStringSubmatch(p.text, -1) {
			var text []byte
			for _, name := range find(m[1]) {
				one, err := os.ReadFile(filepath.Join(root, name))
				require.NoError(t, err)
				text = append(text, one...)
			}
			for _, part := range inline.FindAllStringSubmatch(m[2], -1) {
				seen++
				assert(t, regexp.MustCompile(`\b`+part[1]+`\b`).Match(text), "%s: %s has no %s", p.path, m[1], part[1])
			}
		}
	}
	require.Greater(t, seen, 150)
}

// systemPart finds a part of a system test, which is a stage under the name that it would have as a test.
var systemPart = regexp.MustCompile(`\bpart\("(\w+)",`)

func TestTests(t *testing.T) {
	names := regexp.MustCompile(`\b(?:Test|Benchmark|Fuzz)[A-Z]\w+`)
	var defined []string
	for _, f := range tree(t) {
		if strings.HasSuffix(f, "_test.go") || f == "op-e2e/README.md" { // that page defines its example
			text, err := os.ReadFile(filepath.Join(root, f))
			require.NoError(t, err)
			for _, m := range regexp.MustCompile(`(?m)^func ((?:Test|Benchmark|Fuzz)\w+)\(`).FindAllStringSubmatch(string(text), -1) {
				defined = append(defined, m[1])
			}
			for _, m := range systemPart.FindAllStringSubmatch(string(text), -1) {
				defined = append(defined, "Test"+m[1])
			}
		}
	}
	for _, p := range pages(t) {
		for _, code := range p.code {
			for _, name := range names.FindAllString(code, -1) {
				// What -run takes is the beginning of names.
				begins := func(test string) bool { return strings.HasPrefix(test, name) }
				assert(t, slices.ContainsFunc(defined, begins), "%s: there is no %s", p.path, name)
			}
		}
	}
}
