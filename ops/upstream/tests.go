package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// leftOutList names upstream's tests that cannot pass here. It explains its form.
const leftOutList = "ops/upstream/left-out.txt"

// leftOut is an entry of that list.
type leftOut struct {
	line             int
	queue, dir, test string
}

func parseLeftOut(data []byte) ([]leftOut, error) {
	var entries []leftOut
	hasReason := false
	for i, line := range splitLines(data) {
		switch words := strings.Fields(line); {
		case len(words) == 0:
			hasReason = false
		case strings.HasPrefix(line, "#"):
			hasReason = true
		case len(words) < 3 || queueByName(words[0]) == nil:
			return nil, fmt.Errorf("%s:%d: expected `MODULE PACKAGE TEST…`", leftOutList, i+1)
		case !hasReason:
			return nil, fmt.Errorf("%s:%d: expected a comment with the reason above it", leftOutList, i+1)
		default:
			for _, test := range words[2:] {
				entries = append(entries, leftOut{i + 1, words[0], words[1], test})
			}
		}
	}
	return entries, nil
}

// testSources are the texts of a package's test files.
type testSources struct{ upstreams, ours string }

var testDeclaration = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(`)

func declaredTests(source string) (names []string) {
	for _, m := range testDeclaration.FindAllStringSubmatch(source, -1) {
		names = append(names, m[1])
	}
	return names
}

// has says whether upstream has a test, or a subtest whose name is a literal. Go writes its spaces as underscores.
func (s testSources) has(test string) bool {
	name, subtest, isSubtest := strings.Cut(test, "/")
	if isSubtest && !strings.Contains(strings.ReplaceAll(s.upstreams, " ", "_"), `"`+subtest+`"`) {
		return false
	}
	return slices.Contains(declaredTests(s.upstreams), name)
}

// testedPackages are the packages in which the queue changes or adds a Go file, and its Affected ones, if upstream has tests of them.
func (q *Queue) testedPackages(repo string, modules map[string]string) (map[string]testSources, error) {
	tree, err := q.plan(repo, modules, everything)
	if err != nil {
		return nil, err
	}
	ours, err := q.added(repo)
	if err != nil {
		return nil, err
	}
	dirs := slices.Clone(q.Affected)
	for _, file := range slices.Concat(slices.Collect(maps.Keys(tree.rendered)), slices.Collect(maps.Keys(ours))) {
		if path.Ext(file) == ".go" {
			dirs = append(dirs, path.Dir(file))
		}
	}
	packages := map[string]testSources{}
	for _, file := range tree.files() {
		dir := path.Dir(file)
		if !strings.HasSuffix(file, "_test.go") || !slices.Contains(dirs, dir) {
			continue
		}
		content, err := tree.contentOrNone(file)
		if err != nil {
			return nil, err
		}
		sources := packages[dir]
		if ours[file] == "" {
			sources.upstreams += string(content)
		} else {
			sources.ours += string(content)
		}
		packages[dir] = sources
	}
	maps.DeleteFunc(packages, func(_ string, s testSources) bool { return s.upstreams == "" })
	return packages, nil
}

// showTests prints the arguments of `go test` for upstream's tests of what the queue changes.
func (q *Queue) showTests(w io.Writer, repo string, modules map[string]string) error {
	list, err := os.ReadFile(filepath.Join(repo, filepath.FromSlash(leftOutList)))
	if err != nil {
		return err
	}
	entries, err := parseLeftOut(list)
	if err != nil {
		return err
	}
	packages, err := q.testedPackages(repo, modules)
	if err != nil {
		return err
	}
	return q.writeTests(w, packages, entries)
}

// writeTests writes a line for each package, as Go skips a name in all packages of a command. Our own tests have other stages.
func (q *Queue) writeTests(w io.Writer, packages map[string]testSources, entries []leftOut) error {
	skipped := map[string][]string{}
	var errs []error
	for _, e := range entries {
		if e.queue != q.Name {
			continue
		}
		if !packages[e.dir].has(e.test) {
			errs = append(errs, fmt.Errorf("%s:%d: %s is none of upstream's tests that run in %s: delete it, or correct its name", leftOutList, e.line, e.test, e.dir))
		}
		skipped[e.dir] = append(skipped[e.dir], e.test)
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		var patterns []string
		for _, test := range slices.Concat(skipped[dir], declaredTests(packages[dir].ours)) {
			patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
		}
		if _, err := fmt.Fprintf(w, "%s '-skip=%s'\n", path.Join(q.Module, dir), strings.Join(patterns, "|")); err != nil {
			return err
		}
	}
	return nil
}
