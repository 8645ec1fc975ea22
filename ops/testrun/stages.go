package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

func goTest() string {
	return fmt.Sprintf("go test -json -vet=off -timeout %v ", pace.Of(20*time.Minute)) // the stage lint vets
}

// stages are all that a run can do. Of those that can start, the first one here does, but CI reorders the further ones.
//
// Go compiles all dependencies anew for each set of flags and versions, which takes minutes. Keep to the two that are here:
// as released (ops/install/goenv.sh), and with the race detector.
func stages(tests []test) []stage {
	s := sortTests(tests)
	return slices.Concat(requiredStages(s), inTier(extra, extraStages(s)), inTier(byName, namedStages(s)))
}

// requiredStages are those of `make test` and `make test-more`. They need only Go, Node and, for the race detector, a C compiler.
func requiredStages(s suites) []stage {
	all := []stage{
		{name: "build/contracts", command: "make -s contracts dev-contracts"},
		{name: "build/go", lane: building, command: "go list -export ./... >/dev/null"},
		{name: "build/system", lane: building, command: "go test -c -vet=off '-ldflags=-s -w' -o build/test/system.test ./op-e2e/system"},
		{name: "build/programs", tier: more, lane: building, command: "ops/scripts/programs.sh devnet op-geth stock-op-geth op-node op-shared-sequencer op-batcher stock-op-node stock-op-challenger stock-cannon stock-op-proposer"},
		{name: "build/devnet", lane: building, needs: "build/contracts", after: "build/go", command: "make -s -o upstream bin/devnet"},
		{name: "build/dev", tier: more, lane: building, needs: "build/contracts", after: "build/go", command: "make -s -o upstream -o dev-contracts bin/sharedseq-dev"},
		{name: "build/race", tier: more, lane: building, command: withRace("go list -export -test ") + imports(s.core) + " >/dev/null"},

		{name: "lint", tier: more, lane: idle, after: "build/go", command: "GOMEMLIMIT=6GiB ops/scripts/lint.sh"},
		{name: "sim", tier: more, lane: idle, after: "build/go", command: "make -s -o upstream sim SEEDS=400"},
		{name: "apidiff", tier: more, lane: idle, after: "sim", command: "ops/scripts/apidiff.sh"},

		{name: "types", command: "ops/scripts/sdk.sh build:test && ops/scripts/site.sh types"},
		{name: "contracts", after: "build/contracts", command: "GOWORK=off go run ./packages/contracts-bedrock/cmd/build -out build/contracts -test"},
		{name: "unit/plain", needs: "build/contracts", after: "build/go", command: allBut(goTest(), s.plain, s.extra)},
		{name: "unit/race", tier: more, needs: "build/contracts", after: "build/race", command: allBut(withRace(goTest()), s.core, s.sequential, s.extra)},
		{name: "sdk", needs: "build/devnet", after: "types", command: "ops/scripts/sdk.sh"},
		{name: "tokens", tier: more, command: "ops/scripts/tokens.sh unit"},
		{name: "dev", tier: more, needs: "build/dev", after: "types", command: "ops/scripts/dev.sh"},
	}
	for _, t := range s.system {
		if !t.extra {
			all = append(all, systemStage(t))
		}
	}
	all = append(all, demoStage(1))
	for _, tests := range byDir(s.e2e, false) {
		all = append(all, e2eStage(tests, ""))
	}
	return append(all, []stage{
		{
			name: "unit/norace", needs: "build/contracts", after: "build/go", command: allBut(goTest(), slices.Concat(s.core, s.sequential), s.extra),
			overlaps: "unit/race", remainder: allBut(goTest(), s.sequential, s.core, s.extra),
		},
		{name: "unit/ops", tier: more, needs: "build/contracts", after: "build/programs", command: allBut(goTest(), s.ops, s.extra)},
		{name: "op-geth/ours", after: "build/go", command: goTest() + "-p 1 -run " + names(s.patches) + imports(s.patches)},
	}...)
}

// extraStages are what `make test-all` adds.
func extraStages(s suites) []stage {
	all := []stage{
		{name: "tools", command: "ops/scripts/tools.sh"},
		{name: "build/programs/others", lane: building, command: "ops/scripts/programs.sh"},
		{name: "build/release", lane: building, command: "ops/scripts/release.sh devnet >build/test/release || [ $? = 3 ]"},
		{name: "build/packages", lane: building, needs: "build/contracts tools", command: "ops/install/test.sh prepare"},
		{name: "build/clients", lane: building, after: "sdk", command: "ops/clients/test.sh prepare"},
		{name: "build/images", lane: building, needs: "build/contracts tools", command: "! command -v docker || ops/docker/images.sh binaries build/images"},
		{name: "build/race/others", lane: building, command: withRace("go list -export -test ") + imports(s.concurrent, s.racyPatches) + " >/dev/null"},
		{name: "fuzz", lane: building, needs: "build/contracts", watches: files(s.fuzz), command: "ops/scripts/fuzz.sh 300x unguided"}, // mostly linking

		{name: "amsterdam", needs: "build/contracts", command: "ops/scripts/l1.sh"},
		{name: "advisories", command: "make -s -o upstream advisories"},
		{name: "alerts", needs: "tools", command: "ops/scripts/alerts.sh"},
		{name: "gateway", needs: "build/devnet tools", after: "sdk", command: "ops/scripts/gateway.sh"}, // both install its npm packages
		{name: "apps", needs: "build/devnet tools", command: "ops/scripts/apps.sh"},
		{name: "forks", needs: "build/devnet build/dev", after: "tokens", command: "ops/scripts/tokens.sh forks"}, // both install its npm packages
		{name: "unit/long", needs: "build/contracts tools", after: "build/programs gateway", watches: files(s.long, s.extra), command: goTest() + "-p 1 -run " + names(s.long, s.extra) + imports(s.long, s.extra)},
		{name: "mutations", needs: "build/contracts", after: "unit/long", command: "go run ./ops/mutations"},
		{name: "statuspage", needs: "build/devnet tools", command: "ops/scripts/statuspage.sh"},
		{name: "site", needs: "tools", after: "sdk build/contracts", command: "ops/scripts/site.sh test"},
		{name: "install", needs: "build/packages", command: "ops/install/test.sh run"},
		demoStage(4),
	}
	for _, t := range s.system {
		if t.extra {
			all = append(all, systemStage(t))
		}
	}
	for _, tests := range byDir(s.e2e, true) {
		all = append(all, e2eStage(tests, "/others"))
	}
	for _, dir := range distinct(s.modules, func(t test) string { return t.module }) {
		all = append(all, stage{name: "unit/" + path.Base(dir), after: "build/go", watches: dir, command: "cd " + dir + " && GOWORK=off " + goTest() + "./..."})
	}
	raceTest := withRace(goTest()) + "-p 1 "
	return append(all, []stage{
		{name: "clients", needs: "build/clients build/devnet build/dev tools", after: "gateway", command: "ops/clients/test.sh run"},
		{name: "clients/released", needs: "build/devnet", after: "sdk site gateway clients", command: "ops/clients/released.sh"},
		{name: "clients/apps", needs: "build/dev", after: "dev clients", command: "ops/scripts/dev.sh released"},
		{name: "clients/documented", wide: true, needs: "build/devnet build/programs/others", after: "sdk site gateway clients clients/released", command: "ops/clients/documented.sh"},
		{name: "unit/race/others", needs: "build/contracts build/race/others", after: "build/programs", watches: files(s.concurrent), command: allBut(withRace(goTest()), s.concurrent, s.sequentialOthers, s.extra)},
		{name: "op-geth/ours/race", needs: "build/race/others", watches: files(s.racyPatches), command: raceTest + "-run " + names(s.racyPatches) + imports(s.racyPatches)},
		upstreamStage("op-geth/upstream/core", "op-geth", "grep -E "+gethCore),
		upstreamStage("op-geth/upstream/others", "op-geth", "grep -vE "+gethCore),
		upstreamStage("optimism/upstream", "optimism", "cat"),
		{name: "unit/mends", needs: "build/race/others", command: raceTest + "-run Verified -skip 'Memory$' ./op-node/mends"}, // that one is sequential
		{name: "compose", wide: true, needs: "build/devnet build/images", command: "ops/scripts/docker.sh --optional ops/docker/smoke.sh"},
	}...)
}

// gethCore divides op-geth's packages into two stages of about the same length.
const gethCore = "'go-ethereum/(core|trie)'"

// upstreamStage runs upstream's own tests of the packages that a patch queue changes, as far as they pass a filter.
func upstreamStage(name, queue, filter string) stage {
	list := "GOWORK=off go run ./ops/upstream tests " + queue
	return stage{name: name, after: "build/go", command: list + " | " + filter + " | xargs -r -L 1 " + goTest() + "-short"}
}

// allBut runs the packages of the wanted tests, without the others in them. Go skips a name in all packages of a command,
// so a package that has a wanted test of that name gets a command of its own.
func allBut(goTest string, wanted []test, others ...[]test) string {
	command := func(wanted []test) string {
		packages := strings.Fields(imports(wanted))
		skipped := slices.DeleteFunc(slices.Concat(others...), func(t test) bool { return !slices.Contains(packages, t.pkg) })
		return goTest + "-p 1 -short -skip " + names(skipped) + imports(wanted)
	}
	skipped := distinct(slices.Concat(others...), func(t test) string { return t.name })
	var own string
	var together []test
	for _, tests := range groupBy(wanted, func(t test) string { return t.pkg }) {
		if slices.ContainsFunc(tests, func(t test) bool { return slices.Contains(skipped, t.name) }) {
			own += command(tests) + " || failed=1; "
		} else {
			together = append(together, tests...)
		}
	}
	if own == "" {
		return command(together)
	}
	return own + command(together) + ` && [ -z "${failed:-}" ]`
}

// conformance runs the engines' tests again, which add an op-reth to their clients if they are given one.
const conformance = "conformance"

// namedStages repeat what others do. Each part of a shared devnet is one.
func namedStages(s suites) []stage {
	all := []stage{{name: conformance, after: "build/go", command: goTest() + "-count 1 ./op-shared-sequencer/engine/..."}}
	for _, t := range s.system {
		for _, part := range t.parts {
			alone := systemStage(t)
			alone.name, alone.command = "system/Test"+part, alone.command+"'/^"+part+"$'"
			all = append(all, alone)
		}
	}
	return all
}

// rethStages are the names of the stages that take an op-reth from the environment. Other runs have them on op-geth.
func rethStages(tests []test) []string {
	names := []string{conformance}
	for _, t := range sortTests(tests).system {
		if t.usesClient {
			names = append(names, systemStage(t).name)
		}
	}
	return names
}

// systemStage gives a test its own process: upstream's services have global state, and a panic ends no other test.
func systemStage(t test) stage {
	s := stage{
		name: "system/" + t.name, tier: t.tier(), wide: strings.HasPrefix(t.name, "TestChaos") || t.name == "TestRecommendedLayout" || t.name == "TestLifeOfAChain", needs: "build/system build/contracts", after: "build/programs", watches: t.file,
		command: fmt.Sprintf("cd %s && go tool test2json -p %s ../../build/test/system.test -test.v=test2json -test.timeout %v -test.run '^%s$'", t.dir, t.pkg, pace.Of(20*time.Minute), t.name),
	}
	if t.extra {
		s.needs += " tools build/programs/others"
	}
	if t.usesRelease {
		s.needs += " build/release build/devnet"
		s.command = "export DEVNET_PREVIOUS=$(<build/test/release) && " + s.command
	}
	return s
}

// e2eStage runs tests of one package.
func e2eStage(tests []test, suffix string) stage {
	t := tests[0]
	s := stage{
		name: "system" + strings.TrimPrefix(t.dir, "op-e2e") + suffix, tier: t.tier(), needs: "build/contracts", after: "build/programs", watches: files(tests),
		command: goTest() + "-count 1 -run " + names(tests) + t.pkg,
	}
	if t.extra {
		s.needs += " tools build/programs/others"
	}
	return s
}

// demoStage runs the README's demo, on the predeploys of real chains. It fails if a step of the demo does.
func demoStage(operators int) stage {
	s := stage{
		name: fmt.Sprint("demo/", operators), tier: more, wide: operators > 1, needs: "build/contracts", after: "build/go",
		command: fmt.Sprintf("make -s -o upstream demo OPERATORS=%d ARGS='--l2.block-time=%d --l1.block-time=%d --report=build/test/demo-%[1]d.json'",
			operators, pace.Seconds(1), pace.Seconds(2)),
	}
	if operators > 1 {
		s.after += " demo/1" // which links its program
	}
	return s
}

func inTier(t tier, stages []stage) []stage {
	for i := range stages {
		stages[i].tier = t
	}
	return stages
}
