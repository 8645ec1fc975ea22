package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

func file(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }

func TestNewTestsGetAStage(t *testing.T) {
	tests, err := findTests(fstest.MapFS{
		"go.mod":                            file("module m\r\n"),
		"new/a_test.go":                     file("package a\nfunc TestA() {}\nfunc TestSim() {}\nfunc TestMain() {}\nfunc Testify() {}"),
		"new/b_test.go":                     file("package a\nfunc TestLess() { less() }\nfunc less() { testflags.Seeds(9) }"),
		"new/z.go":                          file("package a\nfunc f() {\n\tgo f()\n}"),
		"internal/market/intake/a_test.go":  file("package a\nfunc TestI() { wg.Go(f) }\nfunc TestModel() {}"),
		"pure/a_test.go":                    file("package a\n// They go on.\nfunc TestP() {}\n// It needs a tool.\n//\n// Stage: all\nfunc TestTool() {}"),
		"new/testdata/a_test.go":            file("no Go"),
		"ops/build/a_test.go":               file("package a\nfunc TestB() {}"),
		"op-e2e/new/a_test.go":              file("package a\nfunc TestC() {}\n// Stage: all\nfunc TestHeavy() {}"),
		"op-e2e/system/a_test.go":           file("package a\nfunc TestD() { share(part(\"Kill\", f)) }\n// Stage: all\nfunc TestChaos() {}"),
		"op-geth-patches/core/a_test.go":    file("package a\nfunc FuzzE() {}"),
		"op-geth-patches/core/vm/a_test.go": file("package a\nfunc TestG() {}"),
		"other/go.mod":                      file("module other"),
		"other/a/a_test.go":                 file("package a\nfunc TestF() {}"),
	})
	require.NoError(t, err)
	require.Len(t, tests, 15)
	all := stages(tests)
	for name, want := range map[string]struct {
		tier tier
		ends string
	}{
		"unit/race":         {more, withRace(goTest()) + "-p 1 -short -skip '^(TestModel)$' m/internal/market/intake"},
		"unit/norace":       {short, goTest() + "-p 1 -short -skip '^()$' m/internal/market/intake"},
		"unit/ops":          {more, "m/ops/build"},
		"unit/plain":        {short, "-short -skip '^(TestTool)$' m/new m/pure"},
		"unit/long":         {extra, goTest() + "-p 1 -run '^(TestLess|TestTool)$' m/new m/pure"},
		"unit/race/others":  {extra, "-skip '^(TestSim)$' m/new"},
		"unit/other":        {extra, "cd other && GOWORK=off " + goTest() + "./..."},
		"system/new":        {more, "'^(TestC)$' m/op-e2e/new"},
		"system/new/others": {extra, "'^(TestHeavy)$' m/op-e2e/new"},
		"system/TestD":      {more, "-test.run '^TestD$'"},
		"system/TestKill":   {byName, "-test.run '^TestD$''/^Kill$'"},
		"system/TestChaos":  {extra, "-test.run '^TestChaos$'"},
		"op-geth/ours":      {short, "'^(FuzzE|TestG)$' " + geth + "/core " + geth + "/core/vm"},
		"op-geth/ours/race": {extra, "'^(FuzzE)$' " + geth + "/core"},
	} {
		i := slices.IndexFunc(all, func(s stage) bool { return s.name == name })
		require.GreaterOrEqual(t, i, 0, name)
		require.Equal(t, want.tier, all[i].tier, name)
		require.True(t, strings.HasSuffix(all[i].command, want.ends), "%s: %s", name, all[i].command)
	}
	_, err = choose(all, []string{"system/Test"})
	require.ErrorContains(t, err, `no stage "system/Test"`)
	group, err := choose(all, []string{"system"})
	require.NoError(t, err)
	require.Empty(t, ofTiers(group, byName), "a group would run them twice")
}

func repositoryStages(t *testing.T) []stage {
	tests, err := findTests(os.DirFS("../.."))
	require.NoError(t, err)
	return stages(tests)
}

func TestNamesakesAreNotSkipped(t *testing.T) {
	wanted := []test{{pkg: "a", name: "TestA"}, {pkg: "b", name: "TestReport"}, {pkg: "c", name: "TestC"}}
	command := allBut("go ", wanted, []test{{pkg: "a", name: "TestReport"}})
	for failing, ok := range map[string]bool{"none": true, "b": false, "c": false} {
		out, err := exec.Command("bash", "-euc", `go() { echo "${@:5}"; [ "${!#}" != `+failing+` ]; }; `+command).Output()
		require.Equal(t, "^()$ b\n^(TestReport)$ a c\n", string(out))
		require.Equal(t, ok, err == nil, failing)
	}
}

// Scripts of users name these.
func TestReleasedNamesWork(t *testing.T) {
	released, err := os.ReadFile("testdata/released.txt")
	require.NoError(t, err)
	all := repositoryStages(t)
	for name := range strings.FieldsSeq(string(released)) {
		_, err = choose(all, []string{name})
		assert.NoError(t, err)
	}
}

// With the race detector in the run, each test of the core runs once. Without it, none is lost.
func TestCoreRunsOnce(t *testing.T) {
	tests, err := findTests(fstest.MapFS{
		"go.mod":                           file("module m"),
		"internal/market/intake/a_test.go": file("package a\nfunc TestWatched() { wg.Go(f) }\nfunc TestModel() {}"),
		"internal/consensus/a_test.go":     file("package a\nfunc TestVotes() { wg.Go(f) }"),
	})
	require.NoError(t, err)
	all := stages(tests)
	commands := func(run []stage) map[string]string {
		byName := map[string]string{}
		for _, s := range withoutRepeats(run) {
			_, byName[s.name], _ = strings.Cut(s.command, "-short ")
		}
		return byName
	}
	require.Equal(t, "-skip '^()$' m/internal/consensus m/internal/market/intake", commands(ofTiers(all, short))["unit/norace"])
	both := commands(ofTiers(all, short, more))
	require.Equal(t, "-skip '^(TestWatched)$' m/internal/market/intake", both["unit/norace"])
	require.Equal(t, "-skip '^(TestModel)$' m/internal/consensus m/internal/market/intake", both["unit/race"])
}

// Stages that wait for earlier ones only cannot wait for each other. So the short ones need no tools either.
func TestStagesOfThisRepository(t *testing.T) {
	earlier := map[string]bool{}
	for _, s := range repositoryStages(t) {
		for name := range strings.FieldsSeq(s.needs + " " + s.after) {
			require.True(t, earlier[name], "%s waits for %s", s.name, name)
		}
		require.False(t, earlier[s.name], "%s is there twice", s.name)
		earlier[s.name] = true
	}
}

// A newcomer's run needs no other, and has neither lint nor the race detector. CI runs those whatever the time.
func TestFirstRun(t *testing.T) {
	all := repositoryStages(t)
	first := ofTiers(all, short)
	require.Equal(t, first, inOrder(all, first))
	var devnets []string
	for _, s := range first {
		require.NotRegexp(t, `-race |lint\.sh`, s.command)
		if name, ok := strings.CutPrefix(s.name, "system/"); ok {
			devnets = append(devnets, name)
		}
	}
	require.ElementsMatch(t, firstDevnets, devnets)
}

// Tests wait for clients, peers and goroutines, and no timeout is long enough for a lane that others can starve.
func TestSuitesAreTimed(t *testing.T) {
	for _, s := range repositoryStages(t) {
		if strings.Contains(s.command, goTest()) || strings.Contains(s.command, "test2json") {
			require.Equal(t, timed, s.lane, s.name)
		}
	}
}

func TestSchedule(t *testing.T) {
	all := []stage{
		{name: "broken", lane: building},
		{name: "build", lane: building},
		{name: "first"},
		{name: "wide", wide: true},
		{name: "needs", needs: "broken"},
		{name: "after", after: "broken not-chosen"},
		{name: "beside"},
		{name: "idle", lane: idle, needs: "build"},
	}
	for jobs, want := range map[int]map[string]int{
		1: {"broken": 1, "build": 2, "first": 1, "wide": 2, "after": 3, "beside": 4, "idle": 3},
		2: {"broken": 1, "build": 2, "first": 1, "wide": 2, "after": 3, "beside": 3, "idle": 3},
	} {
		bubble.Test(t, func(t *testing.T) {
			began := time.Now()
			ends := map[string]int{}
			results := schedule(all, jobs, limit{}, func(s stage) result {
				time.Sleep(time.Second)
				if s.name == "broken" {
					return result{stage: s.name, err: errors.New("broken")}
				}
				return result{stage: s.name}
			}, func(r result) {
				if r.stage == "needs" {
					require.EqualError(t, r.err, "did not run: it needs broken")
					return
				}
				ends[r.stage] = int(time.Since(began) / time.Second)
			})
			require.Len(t, results, len(all))
			require.Equal(t, want, ends)
		})
	}
}

// The summary of real commands, with Go's own events.
func TestSummary(t *testing.T) {
	dir := t.TempDir()
	repo := fstest.MapFS{
		"go.mod":         file("module m"),
		"hidden_test.go": file("//go:build never\n\npackage m\nfunc TestHidden() {}"),
		"m_test.go": file(`package m
import ("os"; "testing")
func TestQuiet(t *testing.T) { t.Log("SKIPPED: chatter") }
func TestPicture(t *testing.T) { t.Skip("UPDATE_SCREENSHOT is not set") }
func TestLong(t *testing.T) { t.Skip("takes long") }
func TestTool(t *testing.T) {
	switch os.Getenv("TOOL") {
	case "": t.Skip("there is no tool")
	case "broken": panic("the cause")
	}
}`),
	}
	require.NoError(t, os.CopyFS(dir, repo))
	tests, err := findTests(repo)
	require.NoError(t, err)
	t.Chdir(dir)
	t.Setenv("GOWORK", "off")
	run := func(name, command string) result {
		return execute(t.Context(), stage{name: name, command: command}, "logs")
	}
	without := run("without", goTest())
	with := run("with", "TOOL=1 "+goTest())
	broken := run("group/broken", "TOOL=broken "+goTest())
	failing := run("failing", "seq 20; false")
	script := run("script", "echo '  ﹣ a fault # no operators'; printf 'x: SKIPPED: no docker' >&2")

	for name, c := range map[string]struct {
		results             []result
		tests               []test
		strict, long, fails bool
		says                string
	}{
		"a skip is listed":    {results: []result{without}, says: "without: m TestTool: there is no tool\n"},
		"strict":              {results: []result{without}, strict: true, fails: true, says: "Failed: 1\n  without: m TestTool"},
		"it ran elsewhere":    {results: []result{without, with}, strict: true, says: "Skipped: 1\n  without: m TestPicture"},
		"a long test is left": {results: []result{with}, strict: true, says: "1 long tests belong to"},
		"but not by all":      {results: []result{with}, strict: true, long: true, fails: true, says: "Failed: 1\n  with: m TestLong"},
		"scripts":             {results: []result{script}, strict: true, fails: true, says: "a fault # no operators\n  script: no docker\n\nFailed: 2"},
		"a test is forgotten": {results: []result{with}, tests: tests, fails: true, says: "Failed: 1\n  . TestHidden: no stage"},
		"a script fails":      {results: []result{failing}, fails: true, says: "failing.log\n    15\n    16\n"},
		"a failure":           {results: []result{broken}, fails: true, says: "logs/group/broken.log\n    m TestTool"},
	} {
		var out strings.Builder
		err := summarize(&out, c.results, expectation{tests: c.tests, strict: c.strict, long: c.long})
		require.Equal(t, c.fails, err != nil, "%s: %s", name, &out)
		require.Contains(t, out.String(), c.says, name)
	}
	require.Contains(t, broken.excerpt(), "panic: the cause")
	require.NotContains(t, broken.excerpt(), "chatter")
	log, err := os.ReadFile(broken.log)
	require.NoError(t, err)
	require.Contains(t, string(log), "\n--- PASS: TestQuiet")
}

// An interruption reaches a stage's children, which get to clean up.
func TestInterrupt(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan result, 1)
	go func() {
		done <- execute(ctx, stage{name: "s", command: `(trap 'echo cleaned' EXIT; : >running; while :; do sleep 0.1; done); true`}, dir)
	}()
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(dir, "running"))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	cancel()
	r := <-done
	require.ErrorIs(t, r.err, context.Canceled)
	require.Contains(t, r.excerpt(), "cleaned")
}
