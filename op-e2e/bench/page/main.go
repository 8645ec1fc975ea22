// Command page prints the tables of a benchmark's report. With -write it puts them into the documentation, where each has
// its place between <!-- bench:name --> and <!-- /bench -->.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// pages have the tables.
var pages = []string{"README.md", "docs/benchmarks.md"}

func main() {
	in := flag.String("in", "build/reports/bench.json", "the report")
	root := flag.String("write", "", "the repository whose pages to write; empty: print")
	flag.Parse()
	if err := run(*in, *root); err != nil {
		fmt.Fprintln(os.Stderr, "page:", err)
		os.Exit(1)
	}
}

func run(in, root string) error {
	var r results
	if err := r.Merge(in); err != nil {
		return fmt.Errorf("%w: `make bench` writes the report", err)
	}
	if root != "" {
		return write(&r, root)
	}
	for _, s := range r.sections() {
		if s.text != "" {
			fmt.Printf("\n## %s\n\n%s", s.name, s.text)
		}
	}
	return nil
}

var marked = regexp.MustCompile(`(?s)<!-- bench:(\S+) -->.*?<!-- /bench -->`)

// write changes no page unless every section has exactly one place.
func write(r *results, root string) error {
	if r.Quick || len(r.Figures) == 0 {
		return errors.New("the report is of a quick run, or compares no systems: run `make bench` without QUICK")
	}
	left, texts := map[string]string{}, map[string]string{}
	for _, s := range r.sections() {
		left[s.name] = cmp.Or(s.text, "Not measured in this run.\n")
	}
	for _, page := range pages {
		data, err := os.ReadFile(filepath.Join(root, page))
		texts[page] = marked.ReplaceAllStringFunc(string(data), func(old string) string {
			name := marked.FindStringSubmatch(old)[1]
			text, ok := left[name]
			if !ok {
				err = fmt.Errorf("%s: the marker bench:%s is unknown, or comes twice", page, name)
			}
			delete(left, name)
			return fmt.Sprintf("<!-- bench:%s -->\n\n%s\n<!-- /bench -->", name, text)
		})
		if err != nil {
			return err
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("none of %v has a marker for %v", pages, slices.Sorted(maps.Keys(left)))
	}
	for page, text := range texts {
		if err := os.WriteFile(filepath.Join(root, page), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
