package sharedsequencer

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// Tests of these packages run in moments, so most of their time is the linker's.
var purePackages = []string{
	"../internal/market/intake", "../internal/market/outcome", "../internal/market/quotes", "../internal/market/subsidy",
	"../internal/market/walletqueue", "./bundlepool", "./contradiction", "./ledger", "./relay",
}

// maxLinked includes the standard library. One import of op-service/sources or of go-ethereum's node exceeds it.
const maxLinked = 600

func TestPurePackagesStayLight(t *testing.T) {
	args := slices.Concat([]string{"list", "-test", "-f", `{{if eq .Name "main"}}{{.ImportPath}},{{join .Deps ","}}{{end}}`}, purePackages)
	out, err := exec.CommandContext(t.Context(), "go", args...).Output()
	require.NoError(t, err)
	programs := slices.Collect(strings.Lines(string(out)))
	require.Len(t, programs, len(purePackages))
	for _, program := range programs {
		linked := strings.Split(program, ",")
		name := path.Base(linked[0])
		t.Logf("%s links %d packages", name, len(linked))
		require.LessOrEqual(t, len(linked), maxLinked, "%s links too many packages: compare go list -test -deps before and after your change", name)
	}
}

// layers are the node's packages from the bottom up. A package imports only its own layer and those below it.
//
// A folder stands for all packages in it, but for those that are named themselves. The command line, the simulation, the
// network for apps' tests and the test kit are in no layer: they build on the node, which must not import them.
var layers = []struct{ name, folders string }{
	{"types and rules", `
		sequence protocol intent envelope threshold operators rotation plan input keyfile durable trouble version client/
		internal/timing internal/signers internal/wire internal/superchain
		internal/consensus/backoff internal/consensus/forecast internal/consensus/merkle internal/consensus/stamp
		internal/market/budget internal/market/mark internal/messages/depsets internal/messages/transfers internal/remote/abortreason`},
	{"stores, engines and the market", `
		ledger bundlepool contradiction arrivals engine executor l1 relay refund
		internal/market internal/l1 internal/messages/external internal/messages/verifiers internal/consensus/tape`},
	{"making a slot", `
		sequencer slots builder chains lane doubt dryrun
		internal/sequencing internal/market/outlay internal/messages/backlog internal/messages/relays internal/remote/synccall`},
	{"consensus and serving", `
		rotation/cometbft rotation/solo rpc wallet stream statuspage metrics tracing
		internal/consensus internal/remote internal/proofs internal/market/bundlegossip
		op-node/service op-node/config op-node/flags op-node/gossipkey op-node/mends op-node/cmd`},
}

const module = "github.com/op-shared-sequencer/op-shared-sequencer/"

// fromRoot completes a folder of layers: short paths are below this one.
func fromRoot(folder string) string {
	first, _, _ := strings.Cut(folder, "/")
	if slices.Contains([]string{"client", "internal", "op-node"}, first) {
		return path.Clean(folder)
	}
	return "op-shared-sequencer/" + folder
}

// layerOf returns the index in layers of a package, which is given by its path from the root.
func layerOf(pkg string) (_ int, ok bool) {
	if strings.HasPrefix(pkg, "client/") { // programs, and sharedseq is part of the command line
		return 0, false
	}
	for dir := pkg; dir != "."; dir = path.Dir(dir) {
		for i, layer := range layers {
			if slices.ContainsFunc(strings.Fields(layer.folders), func(folder string) bool { return fromRoot(folder) == dir }) {
				return i, true
			}
		}
	}
	return 0, false
}

// wrongImports lists the imports that leave the layers or point upward. Tests may import anything.
//
// It reads the files itself: Go's test cache does not see what go list reads, and that omits the files of other platforms.
func wrongImports(root fs.FS) (wrong []string, _ error) {
	visit := func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && d.Name() == "testdata" {
			return fs.SkipDir
		}
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return nil
		}
		own, ok := layerOf(path.Dir(file))
		if !ok {
			return nil
		}
		imports, err := ourImports(root, file)
		for _, pkg := range imports {
			other, ok := layerOf(pkg)
			if !ok {
				wrong = append(wrong, fmt.Sprintf("%s imports %s, which is in no layer", file, pkg))
			} else if other > own {
				wrong = append(wrong, fmt.Sprintf("%s (layer %d) imports %s (layer %d)", file, own+1, pkg, other+1))
			}
		}
		return err
	}
	for _, top := range []string{"client", "internal", "op-node", "op-shared-sequencer"} {
		if err := fs.WalkDir(root, top, visit); err != nil {
			return nil, err
		}
	}
	return wrong, nil
}

// ourImports returns the packages of this module that a file imports, by their paths from the root.
func ourImports(root fs.FS, file string) (imports []string, _ error) {
	source, err := fs.ReadFile(root, file)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}
	for _, spec := range parsed.Imports {
		if pkg, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module); ours {
			imports = append(imports, pkg)
		}
	}
	return imports, nil
}

func TestLayersImportOnlyDownward(t *testing.T) {
	wrong, err := wrongImports(os.DirFS(".."))
	require.NoError(t, err)
	require.Empty(t, wrong, "move what both packages need to the lower layer, or pass it in. Give a new package its layer here and in ARCHITECTURE.md")
}

func TestWrongImportsAreFound(t *testing.T) {
	root := fstest.MapFS{}
	for file, imported := range map[string]string{
		"client/up.go":                                 "op-shared-sequencer/ledger",
		"internal/market/new/up_windows.go":            "op-shared-sequencer/builder",
		"op-node/cmd/out.go":                           "op-shared-sequencer/cli/setup",
		"op-shared-sequencer/slots/up.go":              "op-shared-sequencer/rotation/solo",
		"op-shared-sequencer/slots/down.go":            "op-shared-sequencer/rotation",
		"op-shared-sequencer/slots/level.go":           "op-shared-sequencer/builder",
		"op-shared-sequencer/slots/up_test.go":         "op-shared-sequencer/rpc",
		"op-shared-sequencer/slots/testdata/sample.go": "op-shared-sequencer/rpc",
		"op-shared-sequencer/cli/setup/outside.go":     "op-node/config",
		"client/cmd/sharedseq/outside.go":              "op-shared-sequencer/cli/remote",
	} {
		root[file] = &fstest.MapFile{Data: fmt.Appendf(nil, "package p; import %q", module+imported)}
	}
	wrong, err := wrongImports(root)
	require.NoError(t, err)
	require.Equal(t, []string{
		"client/up.go (layer 1) imports op-shared-sequencer/ledger (layer 2)",
		"internal/market/new/up_windows.go (layer 2) imports op-shared-sequencer/builder (layer 3)",
		"op-node/cmd/out.go imports op-shared-sequencer/cli/setup, which is in no layer",
		"op-shared-sequencer/slots/up.go (layer 3) imports op-shared-sequencer/rotation/solo (layer 4)",
	}, wrong)
}

func TestArchitectureListsTheLayers(t *testing.T) {
	page, err := os.ReadFile("../ARCHITECTURE.md")
	require.NoError(t, err)
	for i, layer := range layers {
		start := fmt.Sprintf("\n| %d. %s |", i+1, layer.name)
		_, row, found := strings.Cut(string(page), start)
		require.True(t, found, "ARCHITECTURE.md has no row that starts with %q", start)
		row, _, _ = strings.Cut(row, "\n")
		var listed []string
		for _, quoted := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(row, -1) {
			listed = append(listed, quoted[1])
			require.DirExists(t, "../"+fromRoot(quoted[1]), "remove it from the layer %q", layer.name)
		}
		require.ElementsMatch(t, strings.Fields(layer.folders), listed, "update the layer %q in ARCHITECTURE.md", layer.name)
	}
}
