package main

import (
	"cmp"
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// subjects are what further stages test beyond what their commands and the imports of their tests show: the programs
// that they start, and the pages that they follow. A key is the beginning of the stages' names.
var subjects = map[string]string{
	"advisories":         "go.mod ops/advisories",
	"alerts":             "ops/prometheus op-shared-sequencer/metrics",
	"amsterdam":          "packages/l1-e2e packages/contracts packages/contracts-bedrock",
	"apps":               "packages/apps-e2e internal/remote",
	"clients":            "ops/clients ops/releases client packages/sdk",
	"clients/documented": "op-shared-sequencer/rpc internal/market",
	"compose":            "ops/docker op-e2e/compose",
	"demo/4":             "op-e2e/cmd/devnet",
	"forks":              "packages/tokens-e2e packages/contracts/src/sync/v2 packages/sdk/src/dev internal/dev",
	"gateway":            "packages/gateway-e2e internal/remote",
	"install":            "ops/install docs/install.md op-shared-sequencer/cli",
	"mutations":          "ops/mutations internal/market/walletqueue",
	"op-geth/ours/race":  "op-geth-patches op-node/patches cometbft-patches",
	"op-geth/upstream":   "op-geth-patches ops/upstream",
	"optimism/upstream":  "op-node/patches ops/upstream",
	"site":               "packages/site docs/README.md",
	"statuspage":         "packages/statuspage-e2e op-shared-sequencer/statuspage",
	"unit/mends":         "op-node/mends op-node/patches",

	"system/compose":    "ops/docker ops/prometheus ops/grafana",
	"system/kubernetes": "ops/helm",

	"system/TestAdopting":              "docs/adopting.md",
	"system/TestAnotherSet":            "docs/dependency-sets.md internal/messages",
	"system/TestDependencySets":        "internal/messages",
	"system/TestDevIsLikeUp":           "internal/dev",
	"system/TestFollowedSet":           "docs/dependency-sets.md internal/messages",
	"system/TestHandOver":              "internal/consensus/handover op-node/cmd op-shared-sequencer/cli",
	"system/TestHandOverAgain":         "internal/consensus/handover op-node/cmd",
	"system/TestAbandonedHandOver":     "internal/consensus/handover op-node/cmd",
	"system/TestRestoredFirstOperator": "internal/consensus/handover op-node/cmd",
	"system/TestLifeOfAChain":          "docs/adopting.md internal/proofs op-node/service op-shared-sequencer/cli",
	"system/TestMonitoring":            "ops/prometheus ops/grafana op-shared-sequencer/metrics",
	"system/TestRecommendedLayout":     "docs/layout.md op-shared-sequencer/cli",
	"system/TestRehearsal":             "docs/adopting.md ops/scripts/rehearsal.sh",
	"system/TestStockIsUpstreams":      "go.mod ops/scripts/stock.sh ops/scripts/programs.sh",
	"system/TestStockReplicas":         "go.mod ops/scripts/stock.sh op-node/gossipkey",
	"system/TestMixedVersions": "ops/releases spec internal/consensus internal/wire op-shared-sequencer/ledger " +
		"op-shared-sequencer/protocol op-shared-sequencer/rotation op-shared-sequencer/sequence",
	"system/TestChaosOfRequests": "op-e2e/internal/excess internal/market/intake internal/remote/door internal/remote/gateway internal/remote/ration " +
		"op-shared-sequencer/rpc op-shared-sequencer/wallet",
	"system/TestChaosOfAFaultyLeader": "op-e2e/cmd/faulty-leader internal/consensus/forecast internal/consensus/participant internal/timing/limits internal/timing/slowness internal/timing/turns",
	"system/TestChaos": "op-e2e/internal/chaos internal/consensus internal/sequencing internal/timing op-shared-sequencer/builder op-shared-sequencer/chains " +
		"op-shared-sequencer/engine op-shared-sequencer/rotation op-shared-sequencer/sequencer op-shared-sequencer/slots",
}

// watched returns the paths that a stage names: its tests' files, its subjects, and the script in its command.
func watched(s stage) []string {
	paths := strings.Fields(s.watches)
	for prefix, more := range subjects {
		if strings.HasPrefix(s.name, prefix) {
			paths = append(paths, strings.Fields(more)...)
		}
	}
	for word := range strings.FieldsSeq(s.command) {
		if strings.HasSuffix(word, ".sh") {
			paths = append(paths, word)
		}
	}
	return paths
}

// importGraph has the directories of the repository that a package's directory, or a test file, imports.
type importGraph map[string][]string

func readImports(repo fs.FS) (importGraph, error) {
	importPaths := map[string][]string{}
	dirs := map[string]string{} // by import path
	err := eachSource(repo, func(file string, source []byte) error {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ImportsOnly)
		if err != nil {
			return err
		}
		dir := path.Dir(file)
		_, pkg, err := locate(repo, dir)
		if err != nil {
			return err
		}
		dirs[pkg] = dir
		importer := dir
		if isTestFile(file) {
			importer = file
			importPaths[file] = []string{pkg}
		}
		for _, spec := range parsed.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			importPaths[importer] = append(importPaths[importer], imported)
		}
		return nil
	})
	graph := importGraph{}
	for _, dir := range dirs {
		graph[dir] = nil
	}
	for importer, imported := range importPaths {
		for _, pkg := range imported {
			if dir, ours := dirs[pkg]; ours {
				graph[importer] = append(graph[importer], dir)
			}
		}
	}
	return graph, err
}

func isTestFile(file string) bool { return strings.HasSuffix(file, "_test.go") }

// packageOf returns the nearest directory above a file that has Go sources, so that embedded files and test data count as theirs.
func (g importGraph) packageOf(file string) string {
	dir := path.Dir(file)
	for dir != "." {
		if _, found := g[dir]; found {
			break
		}
		dir = path.Dir(dir)
	}
	return dir
}

const unrelated = math.MaxInt

// distances returns how far a changed file is from a stage: 0 if the stage watches it, 1 in its tests' own packages, and
// one more for each import that leads from its tests to the file.
func (g importGraph) distances(s stage) func(file string) int {
	paths := watched(s)
	testFiles := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !isTestFile(p) })
	steps := map[string]int{}
	for _, file := range testFiles {
		steps[path.Dir(file)] = 1
	}
	visited := map[string]bool{}
	for step, importers := 2, testFiles; len(importers) > 0; step++ {
		var next []string
		for _, importer := range importers {
			for _, dir := range g[importer] {
				if steps[dir] == 0 {
					steps[dir] = step
				}
				if !visited[dir] {
					visited[dir] = true
					next = append(next, dir)
				}
			}
		}
		importers = next
	}
	return func(file string) int {
		step := steps[g.packageOf(file)]
		switch {
		case slices.ContainsFunc(paths, func(p string) bool { return within(file, p) }):
			return 0
		case step == 0, step > 1 && isTestFile(file): // nothing imports a test
			return unrelated
		}
		return step
	}
}

// pick is why a stage comes before the rotation.
type pick struct {
	file string
	rank int // its place among the stages that are nearest to that file, from 1
}

// pickByChanges gives each goal its best rank for any changed file. So every file gets its nearest stage before any gets a
// second one, however many files have changed elsewhere. Of stages that are equally near, the earlier goal has the better rank.
func pickByChanges(goals []stage, graph importGraph, changed []string) map[string]pick {
	distanceTo := map[string]func(string) int{}
	for _, goal := range goals {
		distanceTo[goal.name] = graph.distances(goal)
	}
	picks := map[string]pick{}
	for _, file := range changed {
		for i, goal := range nearest(goals, func(s stage) int { return distanceTo[s.name](file) }) {
			if best, picked := picks[goal.name]; !picked || i+1 < best.rank {
				picks[goal.name] = pick{file: file, rank: i + 1}
			}
		}
	}
	return picks
}

// nearest returns the goals that stand out by their distance, nearest first. They are a third of the goals at most:
// picking all that import a common package would only keep the others from their turn.
func nearest(goals []stage, distance func(stage) int) []stage {
	sorted := slices.SortedStableFunc(slices.Values(goals), func(a, b stage) int { return cmp.Compare(distance(a), distance(b)) })
	common := distance(sorted[len(sorted)/3])
	return slices.DeleteFunc(sorted, func(s stage) bool { return distance(s) >= common })
}

// goalsByChanges returns the further stages in the order of CI, and says why. Without a history, that is the rotation alone.
func goalsByChanges(w io.Writer, repo string, all []stage, givenBase, commit string) []stage {
	resolved, _ := git(repo, "rev-parse", "--verify", "--end-of-options", commit) // any other text turns the order as well
	goals := inRotation(furtherGoals(all), cmp.Or(resolved, commit))
	picks, err := pickInRepository(w, repo, goals, givenBase)
	if err != nil {
		fmt.Fprintln(w, "The further stages are in rotation, as the changes are unknown:", err)
	}
	goals = pickedFirst(goals, picks)
	for _, goal := range goals[:len(picks)] {
		fmt.Fprintf(w, "%6d  %-*s %s\n", picks[goal.name].rank, nameWidth, goal.name, picks[goal.name].file)
	}
	return goals
}

func pickInRepository(w io.Writer, repo string, goals []stage, givenBase string) (map[string]pick, error) {
	base, source, err := findBase(repo, givenBase)
	if err != nil {
		return nil, err
	}
	changed, err := changedSince(repo, base)
	if err != nil {
		return nil, err
	}
	graph, err := readImports(os.DirFS(repo))
	if err != nil {
		return nil, err
	}
	picks := pickByChanges(goals, graph, changed)
	fmt.Fprintf(w, "%d paths have changed since %.8s (%s). They put %d of %d further stages before the rotation.\n", len(changed), base, source, len(picks), len(goals))
	return picks, nil
}
