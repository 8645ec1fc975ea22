package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

const module = "github.com/op-shared-sequencer/op-shared-sequencer/"

// tree is one version of the module. Only its declarations are type-checked: nothing of it is compiled.
type tree struct {
	positions *token.FileSet
	files     map[string][]*ast.File // by import path
	checked   map[string]*types.Package
	others    types.Importer // of other modules
	// released trees may name what today's dependencies have dropped. That gets an invalid type, which equals no other:
	// so it is a difference wherever the API shows it, and harmless elsewhere.
	released bool
}

func output(name string, args ...string) ([]byte, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", name, args[0], err)
	}
	return out, nil
}

func parseCommit(commit string) (*tree, error) {
	data, err := output("git", "archive", "--format=zip", "-0", commit)
	if err != nil {
		return nil, err
	}
	files, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, fmt.Errorf("files of commit %s: %w", commit, err)
	}
	t, err := parse(files)
	t.released = true
	return t, err
}

// parse reads the packages that can be imported.
func parse(files fs.FS) (*tree, error) {
	t := &tree{positions: token.NewFileSet(), files: map[string][]*ast.File{}, checked: map[string]*types.Package{}}
	platform := build.Default
	platform.OpenFile = func(name string) (io.ReadCloser, error) { return files.Open(name) }
	return t, fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if d.IsDir() {
			_, err := fs.Stat(files, name+"/go.mod")
			if err == nil || name == "build" || slices.Contains([]string{".git", "testdata", "node_modules"}, d.Name()) {
				return fs.SkipDir
			}
		}
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		if match, err := platform.MatchFile(path.Split(name)); !match {
			return err
		}
		source, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		f, err := parser.ParseFile(t.positions, name, source, parser.SkipObjectResolution)
		if err == nil && f.Name.Name != "main" {
			in := module + path.Dir(name)
			t.files[in] = append(t.files[in], f)
		}
		return err
	})
}

// link gives all trees today's dependencies, from the build cache.
func link(trees ...*tree) error {
	imports := map[string]bool{}
	for _, t := range trees {
		for _, f := range slices.Concat(slices.Collect(maps.Values(t.files))...) {
			for _, i := range f.Imports {
				imports[strings.Trim(i.Path.Value, `"`)] = true
			}
		}
	}
	maps.DeleteFunc(imports, func(name string, _ bool) bool { return strings.HasPrefix(name, module) })
	listed, err := output("go", slices.AppendSeq([]string{"list", "-e", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, maps.Keys(imports))...)
	if err != nil {
		return err
	}
	compiled := map[string]string{}
	for line := range strings.Lines(string(listed)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[name] = file
	}
	others := importer.ForCompiler(token.NewFileSet(), "gc", func(name string) (io.ReadCloser, error) { return os.Open(compiled[name]) })
	for _, t := range trees {
		t.others = others
	}
	return nil
}

// Import implements types.Importer.
func (t *tree) Import(name string) (*types.Package, error) {
	if t.files[name] == nil {
		return t.others.Import(name)
	}
	if p, begun := t.checked[name]; begun {
		if p == nil {
			return nil, errors.New("import cycle")
		}
		return p, nil
	}
	t.checked[name] = nil
	known := name
	if strings.Contains(name, "/internal/") { // no program can import it, so it may move
		known = module + "internal/" + path.Base(name)
	}
	goOn := func(error) {} // Check still returns the first
	p, err := (&types.Config{Importer: t, IgnoreFuncBodies: true, Error: goOn}).Check(known, t.positions, t.files[name], nil)
	t.checked[name] = p
	if t.released {
		return p, nil
	}
	return p, err
}
