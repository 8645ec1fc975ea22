package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

// CI is one run of `make test`, which has its limits from the script.
func TestOtherStagesGetTenMinutes(t *testing.T) {
	dir := t.TempDir()
	for name, script := range map[string]string{"date": "echo 0", "make": `echo "$@"`} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755))
	}
	ci := exec.Command("bash", "../../.ci/run", "ONLY=sdk")
	ci.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := ci.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, "test ARGS=-ci -strict -start-before 3300 -at-least 10m -end-before 5100 ONLY=sdk\n", string(out))
}

func TestNothingStartsLate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began := time.Now()
		all := inTier(extra, []stage{{name: "first"}, {name: "second"}, {name: "third"}, {name: "fourth", needs: "third"}})
		results := schedule(all, 1, limit{startBefore: began.Add(90 * time.Second)}, func(s stage) result {
			time.Sleep(time.Minute)
			return result{stage: s.name}
		}, func(result) {})
		require.Equal(t, 2*time.Minute, time.Since(began), "what has started goes on")
		var out strings.Builder
		require.NoError(t, summarize(&out, results, expectation{tests: []test{{name: "TestOfThird", extra: true}}, strict: true}))
		require.Contains(t, out.String(), "Left unfinished: 2\n  third\n  fourth\n")
	})
}

const wasLeft = -1

// The stages' commands are their durations. Two devnets run at a time.
func TestRequiredAndFurtherStages(t *testing.T) {
	required := func(name string, l lane, took string) stage { return stage{name: name, lane: l, command: took} }
	further := func(name, took string) stage { return stage{name: name, tier: extra, command: took} }
	needing := func(s stage, needs string) stage {
		s.needs = needs
		return s
	}
	build := stage{name: "build", tier: extra, lane: building, command: "3m"}
	overtaken := []stage{build, needing(further("picked", "5m"), "build"), further("long", "30m"), further("longer", "40m")}

	for name, c := range map[string]struct {
		stages               []stage
		startBefore, atLeast time.Duration
		starts               map[string]int // in minutes
	}{
		"lint and the race build run beside devnets": {
			stages: []stage{required("race", building, "9m"), required("lint", idle, "9m"), required("a", timed, "9m"), required("b", timed, "9m")},
			starts: map[string]int{"race": 0, "lint": 0, "a": 0, "b": 0},
		},
		"a further stage takes no room from a required one that waits": {
			stages: []stage{further("x", "30m"), required("a", timed, "2m"), needing(required("b", timed, "5m"), "a")},
			starts: map[string]int{"a": 0, "b": 2, "x": 2},
		},
		"nor the processor from lint": {
			stages: []stage{required("lint", idle, "7m"), build, further("x", "1m")},
			starts: map[string]int{"lint": 0, "build": 7, "x": 7},
		},
		"the limit leaves only further stages": {
			stages:      []stage{required("a", timed, "60m"), needing(required("b", timed, "5m"), "a"), further("x", "1m"), needing(further("y", "1m"), "x")},
			startBefore: 55 * time.Minute,
			starts:      map[string]int{"a": 0, "b": 60, "x": wasLeft, "y": wasLeft},
		},
		"further stages have their least time": {
			stages:      []stage{required("lint", idle, "70m"), further("w", "6m"), further("x", "20m"), further("y", "6m"), further("z", "1m")},
			startBefore: 55 * time.Minute, atLeast: 10 * time.Minute,
			starts: map[string]int{"lint": 0, "w": 70, "x": 70, "y": 76, "z": wasLeft},
		},
		"and all the time until the limit": {
			stages:      []stage{further("w", "50m"), further("x", "60m"), further("y", "6m"), further("z", "1m")},
			startBefore: 55 * time.Minute, atLeast: 10 * time.Minute,
			starts: map[string]int{"w": 0, "x": 0, "y": 50, "z": wasLeft},
		},
		"a picked stage keeps its room while it is built": {
			stages: overtaken, startBefore: 10 * time.Minute,
			starts: map[string]int{"build": 0, "picked": 3, "long": 0, "longer": 8},
		},
		"but not in a run without a limit": {
			stages: overtaken,
			starts: map[string]int{"build": 0, "picked": 30, "long": 0, "longer": 0},
		},
		"stages that share files take turns in either order": {
			stages: []stage{{name: "picked", tier: extra, after: "site", command: "4m"}, further("site", "1m")},
			starts: map[string]int{"picked": 0, "site": 4},
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				until := limit{atLeast: c.atLeast}
				if c.startBefore != 0 {
					until.startBefore = time.Now().Add(c.startBefore)
				}
				starts := map[string]int{}
				schedule(c.stages, 2, until, func(s stage) result {
					took, err := time.ParseDuration(s.command)
					time.Sleep(took)
					return result{stage: s.name, err: err}
				}, func(r result) {
					require.NoError(t, r.err)
					starts[r.stage] = int(r.start / time.Minute)
					if r.left {
						starts[r.stage] = wasLeft
					}
				})
				require.Equal(t, c.starts, starts)
			})
		})
	}
}

// Only a further stage has a deadline.
func TestStageAtTheLimitIsLeft(t *testing.T) {
	deadline := time.Now().Add(200 * time.Millisecond)
	for _, name := range []string{"running", "next"} {
		r := executeInTime(t.Context(), stage{name: name, tier: extra, command: "sleep 600"}, t.TempDir(), deadline)
		require.NoError(t, r.err)
		require.True(t, r.left)
	}
	r := executeInTime(t.Context(), stage{name: "required", tier: more, command: "true"}, t.TempDir(), deadline)
	require.NoError(t, r.err)
	require.False(t, r.left)
	require.Error(t, executeInTime(t.Context(), stage{name: "broken", tier: extra, command: "false"}, t.TempDir(), time.Time{}).err)

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	require.True(t, executeInTime(interrupted, stage{name: "required", command: "true"}, t.TempDir(), time.Time{}).left)
}

func TestLeftStageExcusesNoRequiredTest(t *testing.T) {
	want := expectation{strict: true, long: true, tests: []test{{module: ".", name: "TestRequired"}, {module: ".", name: "TestFurther", extra: true}}}
	unit := result{stage: "unit", findings: findings{skipped: []skip{{test: "TestLong", reason: takesLong}}}}
	var out strings.Builder
	require.Error(t, summarize(&out, []result{unit, {stage: "chaos", further: true, left: true}}, want))
	require.Contains(t, out.String(), "Left unfinished: 1\n  chaos\n")
	require.Contains(t, out.String(), "Failed: 1\n   TestRequired: no stage")
}

func TestTable(t *testing.T) {
	var out strings.Builder
	printTable(&out, []result{
		{stage: "chaos", further: true, left: true, log: "chaos.log", start: 3 * time.Minute, took: time.Minute, cpu: 5 * time.Second},
		{stage: "lint", start: time.Minute, took: 2 * time.Minute, cpu: time.Minute},
		{stage: "site", further: true, left: true, start: 4 * time.Minute},
	})
	want := "start end stage took CPU 1:00 3:00 lint 2:00 1:00 ok 3:00 4:00 chaos 1:00 0:05 stopped " +
		"The run took 4:00, and 1:05 of CPU time. Its required stages ended at 3:00."
	require.Equal(t, want, strings.Join(strings.Fields(out.String()), " "))
}
