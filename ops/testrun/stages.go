package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

const goTest = "go test -json -vet=off -timeout 40m " // the stage lint vets

// suites are the Go tests by how they run. Each test is in one, and those that do less under the race detector in two.
type suites struct {
	race, noRace, sequential, plain, patches, modules, e2e, system []test
}

func sortTests(tests []test) (s suites) {
	for _, t := range tests {
		switch {
		case sequential(t) && (t.concurrent || t.module != "."):
			s.noRace = append(s.noRace, t)
			if t.module == "." {
				s.sequential = append(s.sequential, t)
			}
		case patched[t.module] != "":
			s.patches = append(s.patches, t)
		case t.module != ".":
			s.modules = append(s.modules, t)
		case t.dir == "op-e2e/system":
			s.system = append(s.system, t)
		case t.in("op-e2e"):
			s.e2e = append(s.e2e, t)
		case !t.concurrent || t.in("op-node") || t.in("ops") || t.in("packages"): // upstream's op-node has races of its own
			s.plain = append(s.plain, t)
		default:
			s.race = append(s.race, t)
			if t.shortened {
				s.noRace = append(s.noRace, t)
			}
		}
	}
	return s
}

// stages are all that a whole run does. Of those that can start, the first one here does.
//
// Go compiles all dependencies anew for each set of flags and versions, which takes minutes. Keep to those that are here:
// plain, with the race detector, and as released (ops/install/goenv.sh). In CI, plain is as released.
func stages(tests []test) []stage {
	s, raceTest := sortTests(tests), withRace(goTest)
	all := []stage{
		{name: "build/contracts", command: "make -s contracts"},
		{name: "tools", command: "ops/scripts/tools.sh"},
		{name: "build/go", lane: building, command: "go list -export ./... >/dev/null"},
		{name: "build/devnet", lane: building, needs: "build/contracts", after: "build/go", command: "make -s -o upstream bin/devnet"},
		{name: "sdk", needs: "build/devnet", command: "ops/scripts/sdk.sh"},
		{name: "build/system", lane: building, command: "go test -c -vet=off '-ldflags=-s -w' -o build/test/system.test ./op-e2e/system"},
		{name: "build/programs", lane: building, command: "ops/scripts/programs.sh"},
		{name: "build/race", lane: building, command: withRace("go list -export -test ") + dirs(s.race) + " " + imports(s.patches) + " >/dev/null"},
		{name: "build/release", lane: building, command: "ops/scripts/release.sh devnet >build/test/release || [ $? = 3 ]"},
		{name: "build/packages", lane: building, needs: "build/contracts tools", command: "ops/install/test.sh prepare"},
		{name: "build/clients", lane: building, after: "sdk", command: "ops/clients/test.sh prepare"},
		{name: "build/images", lane: building, needs: "tools", command: "! command -v docker || ops/docker/images.sh binaries build/images"},
		{name: "fuzz", lane: building, needs: "build/contracts", command: "ops/scripts/fuzz.sh 300x unguided"}, // mostly linking

		{name: "apidiff", lane: idle, after: "build/go", command: "ops/scripts/apidiff.sh"},
		{name: "sim", lane: idle, after: "build/go", command: "make -s -o upstream sim SEEDS=400"},
		// The simulation, and then the linter, fill the gaps that builds leave.
		{name: "lint", lane: idle, after: "sim", command: "GOMEMLIMIT=6GiB ops/scripts/lint.sh"},

		{name: "contracts", after: "build/contracts", command: "GOWORK=off go run ./packages/contracts-bedrock/cmd/build -out build/contracts -test"},
		{name: "alerts", needs: "tools", command: "ops/scripts/alerts.sh"},
		{name: "gateway", needs: "build/devnet tools", after: "sdk", command: "ops/scripts/gateway.sh"}, // both install its npm packages
		{name: "statuspage", needs: "build/devnet tools", command: "ops/scripts/statuspage.sh"},
		{name: "site", needs: "tools", after: "sdk build/contracts", command: "ops/scripts/site.sh test"},
		{name: "unit/plain", needs: "build/contracts tools", after: "build/go", command: goTest + "-p 1 " + dirs(s.plain)},
	}
	for _, dir := range distinct(s.e2e, func(t test) string { return t.dir }) {
		e2e := stage{name: "system" + strings.TrimPrefix(dir, "op-e2e"), needs: "build/contracts tools", after: "build/go", command: goTest + "-count 1 ./" + dir}
		if dir == "op-e2e/devnet" || dir == "op-e2e/kubernetes" {
			e2e.after = "build/programs"
		}
		all = append(all, e2e)
	}
	for _, t := range s.system {
		all = append(all, systemStage(t))
	}
	all = append(all, demoStage(1), demoStage(4))
	for _, dir := range distinct(s.modules, func(t test) string { return t.module }) {
		all = append(all, stage{name: "unit/" + path.Base(dir), after: "build/go", command: "cd " + dir + " && GOWORK=off " + goTest + "./..."})
	}
	return append(all, []stage{
		{name: "unit/race", wide: true, needs: "build/contracts tools", after: "build/race", command: raceTest + "-short -skip " + names(s.sequential) + dirs(s.race)},
		{name: "unit/norace", needs: "build/contracts", after: "build/go", command: goTest + "-p 1 -run " + names(s.noRace) + imports(s.noRace)},
		{name: "install", needs: "build/packages", command: "ops/install/test.sh run"},
		{name: "clients", needs: "build/clients build/devnet tools", command: "ops/clients/test.sh run"},
		{name: "op-geth/ours", after: "build/race", command: raceTest + "-p 1 -run " + names(s.patches) + imports(s.patches)},
		{name: "op-geth/upstream", after: "build/go", command: goTest + geth + "/trie/... " + geth + "/triedb/pathdb"},
		{name: "unit/mends", after: "build/race", command: raceTest + "-run Verified -skip 'Memory$' ./op-node/mends"}, // that one is sequential
		{name: "compose", wide: true, needs: "build/devnet tools", after: "build/images fuzz", command: "ops/scripts/docker.sh --optional ops/docker/smoke.sh"},
	}...)
}

// rethStages are the names of the stages that take an op-reth from the environment. A whole run has them on op-geth.
func rethStages(tests []test) []string {
	names := []string{conformance.name}
	for _, t := range sortTests(tests).system {
		if t.usesClient {
			names = append(names, systemStage(t).name)
		}
	}
	return names
}

// conformance runs the engines' tests again, which add an op-reth to their clients if they are given one.
var conformance = stage{name: "conformance", after: "build/go", command: goTest + "-count 1 ./op-shared-sequencer/engine/..."}

// systemStage gives a test its own process: upstream's services have global state, and a panic ends no other test.
func systemStage(t test) stage {
	s := stage{
		name: "system/" + t.name, wide: t.name == "TestChaosOfSet" || t.name == "TestRecommendedLayout", needs: "build/system build/contracts tools", after: "build/programs",
		command: fmt.Sprintf("cd %s && go tool test2json -p %s ../../build/test/system.test -test.v=test2json -test.timeout 20m -test.run '^%s$'", t.dir, t.pkg, t.name),
	}
	if t.usesRelease {
		s.needs += " build/release build/devnet"
		s.command = "export DEVNET_PREVIOUS=$(<build/test/release) && " + s.command
	}
	return s
}

// demoStage runs the README's first command, on the predeploys of real chains. It fails if a step of the demo does.
func demoStage(operators int) stage {
	return stage{
		name: fmt.Sprint("demo/", operators), wide: operators > 1, needs: "build/devnet",
		command: fmt.Sprintf("make -s -o contracts -o bin/devnet demo OPERATORS=%d ARGS='--no-legacy-bridge --report=build/test/demo-%[1]d.json'", operators),
	}
}

func distinct(tests []test, of func(test) string) []string {
	var out []string
	for _, t := range tests {
		out = append(out, of(t))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func dirs(tests []test) string {
	return strings.Join(distinct(tests, func(t test) string { return "./" + t.dir }), " ")
}

func imports(tests []test) string {
	return strings.Join(distinct(tests, func(t test) string { return t.pkg }), " ")
}

func names(tests []test) string {
	return "'^(" + strings.Join(distinct(tests, func(t test) string { return t.name }), "|") + ")$' "
}
