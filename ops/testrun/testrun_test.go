package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func file(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }

func TestNewTestsGetAStage(t *testing.T) {
	tests, err := findTests(fstest.MapFS{
		"go.mod":                            file("module m\r\n"),
		"new/a_test.go":                     file("package a\nfunc TestA() {}\nfunc TestSim() {}\nfunc TestMain() {}\nfunc Testify() {}"),
		"new/b_test.go":                     file("package a\nfunc TestLess() { less() }\nfunc less() { testflags.Seeds(9) }"),
		"new/z.go":                          file("package a\nfunc f() {\n\tgo f()\n}"),
		"pure/a_test.go":                    file("package a\n// They go on.\nfunc TestModel() { testflags.Long(t) }"),
		"new/testdata/a_test.go":            file("no Go"),
		"ops/build/a_test.go":               file("package a\nfunc TestB() {}"),
		"op-e2e/new/a_test.go":              file("package a\nfunc TestC() {}"),
		"op-e2e/system/a_test.go":           file("package a\nfunc TestD() {}"),
		"op-geth-patches/core/a_test.go":    file("package a\nfunc FuzzE() {}"),
		"op-geth-patches/core/vm/a_test.go": file("package a\nfunc TestG() {}"),
		"other/go.mod":                      file("module other"),
		"other/a/a_test.go":                 file("package a\nfunc TestF() {}"),
	})
	require.NoError(t, err)
	require.Len(t, tests, 10)
	for name, want := range map[string]string{
		"unit/race":    withRace(goTest) + "-short -skip '^(TestSim)$' ./new",
		"unit/norace":  "'^(TestG|TestLess|TestSim)$' " + geth + "/core/vm m/new",
		"unit/plain":   "./ops/build ./pure",
		"unit/other":   "cd other",
		"system/new":   "./op-e2e/new",
		"system/TestD": "-p m/op-e2e/system",
		"op-geth/ours": "'^(FuzzE)$' " + geth + "/core",
	} {
		chosen, err := choose(stages(tests), []string{name})
		require.NoError(t, err)
		require.Contains(t, chosen[len(chosen)-1].command, want)
	}
	_, err = choose(stages(tests), []string{"system/Test"})
	require.ErrorContains(t, err, `no stage "system/Test"`)
}

// Stages that wait for earlier ones only cannot wait for each other.
func TestStagesOfThisRepository(t *testing.T) {
	tests, err := findTests(os.DirFS("../.."))
	require.NoError(t, err)
	earlier := map[string]bool{}
	for _, s := range stages(tests) {
		for name := range strings.FieldsSeq(s.needs + " " + s.after) {
			require.True(t, earlier[name], "%s waits for %s", s.name, name)
		}
		require.False(t, earlier[s.name], "%s is there twice", s.name)
		earlier[s.name] = true
	}
}

// Tests wait for clients, peers and goroutines, and no timeout is long enough for a lane that others can starve.
func TestSuitesAreTimed(t *testing.T) {
	tests, err := findTests(os.DirFS("../.."))
	require.NoError(t, err)
	for _, s := range stages(tests) {
		if strings.Contains(s.command, goTest) || strings.Contains(s.command, "test2json") {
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
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ends := map[string]int{}
			results := schedule(all, jobs, func(s stage) result {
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
func TestReport(t *testing.T) { t.Skip("needs -args -report FILE") }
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
	without := run("without", goTest)
	with := run("with", "TOOL=1 "+goTest)
	broken := run("group/broken", "TOOL=broken "+goTest)
	failing := run("failing", "seq 20; false")
	script := run("script", "echo '  ﹣ a fault # no operators'; printf 'x: SKIPPED: no docker' >&2")

	for name, c := range map[string]struct {
		results       []result
		tests         []test
		strict, fails bool
		says          string
	}{
		"a skip is listed":    {results: []result{without}, says: "without: m TestTool: there is no tool\n"},
		"strict":              {results: []result{without}, strict: true, fails: true, says: "Failed: 1\n  without: m TestTool"},
		"it ran elsewhere":    {results: []result{without, with}, strict: true, says: "Skipped: 1\n  without: m TestReport"},
		"scripts":             {results: []result{script}, strict: true, fails: true, says: "a fault # no operators\n  script: no docker\n\nFailed: 2"},
		"a test is forgotten": {results: []result{with}, tests: tests, fails: true, says: "Failed: 1\n  . TestHidden: no stage"},
		"a script fails":      {results: []result{failing}, fails: true, says: "failing.log\n    15\n    16\n"},
		"a failure":           {results: []result{broken}, fails: true, says: "logs/group/broken.log\n    m TestTool"},
	} {
		var out strings.Builder
		err := summarize(&out, c.results, c.tests, c.strict)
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
