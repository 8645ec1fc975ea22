package main

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// patched are the upstream modules in which the files of our patch queues compile, by the queue's directory.
var patched = map[string]string{
	"cometbft-patches": "github.com/cometbft/cometbft",
	"op-geth-patches":  geth,
	"op-node/patches":  "github.com/ethereum-optimism/optimism",
}

const geth = "github.com/ethereum/go-ethereum"

// test is a test function or a fuzz target in the sources.
type test struct {
	name   string
	pkg    string // import path
	dir    string
	file   string
	module string // directory of its go.mod

	parts []string // the subtests that share its devnet

	extra       bool // only `make test-all` runs it
	concurrent  bool // its package or the package's tests start goroutines
	shortened   bool // it, or a helper in its file, does less with -short or under the race detector
	usesRelease bool // its file reads DEVNET_PREVIOUS
	usesClient  bool // its file asks for an unpatched execution client
}

func (t test) in(dir string) bool { return within(t.dir, dir) }

// firstDevnets are the system tests of `make test`, with one operator and with four.
var firstDevnets = []string{"TestShared", "TestOperators"}

// tier is that of the first stage that has to run the test.
func (t test) tier() tier {
	ownModule := t.module != "." && patched[t.module] == ""
	switch {
	case t.extra || ownModule:
		return extra
	case t.dir == "op-e2e/system" && slices.Contains(firstDevnets, t.name):
		return short
	case t.in("op-e2e") || t.in("ops"):
		return more
	}
	return short
}

// testsOfTier returns the tests that the stages of a tier have to run.
func testsOfTier(tests []test, of tier) []test {
	return slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return t.tier() != of })
}

func within(name, parent string) bool { return name == parent || strings.HasPrefix(name, parent+"/") }

var testName = regexp.MustCompile(`^(Test|Fuzz)($|[^a-z])`)

var (
	startsGoroutine = regexp.MustCompile(`(?m)^\s*go \w|\.Go\(|AfterFunc\(|"net/http/httptest"`)
	declaresPart    = regexp.MustCompile(`\bpart\("(\w+)"`)
	doesLess        = regexp.MustCompile(`testing\.Short\(|testflags\.(Long|Seeds|Cases)\(|raceDetector`)
)

// eachSource reads the repository's Go files.
func eachSource(repo fs.FS, visit func(file string, source []byte) error) error {
	return fs.WalkDir(repo, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (file == "build" || slices.Contains([]string{".git", "node_modules", "testdata"}, d.Name())):
			return fs.SkipDir
		case !strings.HasSuffix(file, ".go"):
			return nil
		}
		source, err := fs.ReadFile(repo, file)
		if err != nil {
			return err
		}
		return visit(file, source)
	})
}

// findTests reads the sources rather than ask Go, so that no build tag and no module hides a test.
func findTests(repo fs.FS) ([]test, error) {
	var all []test
	concurrent := map[string]bool{}
	err := eachSource(repo, func(file string, source []byte) error {
		if dir := path.Dir(file); !concurrent[dir] {
			concurrent[dir] = startsGoroutine.Match(source)
		}
		if !isTestFile(file) {
			return nil
		}
		found, err := testsOf(repo, file, source)
		all = append(all, found...)
		return err
	})
	for i := range all {
		all[i].concurrent = concurrent[all[i].dir]
	}
	return all, err
}

func testsOf(repo fs.FS, file string, source []byte) ([]test, error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil {
		return nil, err
	}
	t := test{dir: path.Dir(file), file: file, usesRelease: bytes.Contains(source, []byte("DEVNET_PREVIOUS"))}
	t.usesClient = bytes.Contains(source, []byte("unpatched(t"))
	t.module, t.pkg, err = locate(repo, t.dir)
	if err != nil {
		return nil, err
	}
	var found []test
	byHelper := false
	for _, decl := range parsed.Decls {
		text := source[decl.Pos()-parsed.FileStart : decl.End()-parsed.FileStart]
		less := doesLess.Match(text)
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv != nil || !testName.MatchString(f.Name.Name) || f.Name.Name == "TestMain" {
			byHelper = byHelper || ok && less
			continue
		}
		t.name, t.shortened, t.parts = f.Name.Name, less, nil
		t.extra = t.usesRelease || strings.HasSuffix("\n"+f.Doc.Text(), "\nStage: all\n")
		for _, m := range declaresPart.FindAllSubmatch(text, -1) {
			t.parts = append(t.parts, string(m[1]))
		}
		found = append(found, t)
	}
	for i := range found {
		found[i].shortened = found[i].shortened || byHelper
	}
	return found, nil
}

// locate returns the directory of a package's module, and its import path.
func locate(repo fs.FS, dir string) (module, pkg string, err error) {
	if upstream, ok := patched[dir]; ok {
		return dir, upstream, nil
	}
	mod, err := fs.ReadFile(repo, path.Join(dir, "go.mod"))
	if err == nil || dir == "." {
		return dir, modfile.ModulePath(mod), err
	}
	module, pkg, err = locate(repo, path.Dir(dir))
	return module, path.Join(pkg, path.Base(dir)), err
}
