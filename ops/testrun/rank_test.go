package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func stageNames(stages []stage) (names []string) {
	for _, s := range stages {
		names = append(names, s.name)
	}
	return names
}

// Twelve stages import the package "all", and t1 does so directly.
func TestRanks(t *testing.T) {
	repo := fstest.MapFS{
		"go.mod":       file("module m"),
		"all/a.go":     file("package a"),
		"harness/a.go": file(`package a; import "m/all"`),
		"rare/a.go":    file(`package a; import "m/deep"`),
		"deep/a.go":    file("package a"),
	}
	var goals []stage
	for i := range 12 {
		imports := map[int]string{1: `"m/all"`, 2: `"m/rare"`, 3: `"m/deep"`}[i]
		name := fmt.Sprint("t", i)
		repo[name+"/a_test.go"] = file(`package a; import ("m/harness"; ` + imports + `)`)
		goals = append(goals, stage{name: name, watches: name + "/a_test.go"})
	}
	goals[4].command = "ops/t4.sh run"
	goals[5].watches += " rare"
	for _, i := range []int{6, 7, 8} {
		goals[i].watches += " family"
	}
	for i := 7; i < 12; i++ {
		goals[i].watches += " common"
	}
	graph, err := readImports(repo)
	require.NoError(t, err)

	for changed, want := range map[string]map[string]int{
		"t0/a_test.go":                    {"t0": 1},
		"t0/helper_test.go":               {"t0": 1},
		"family/a.md ops/t4.sh":           {"t4": 1, "t6": 1, "t7": 2, "t8": 3},
		"common/a.md":                     {},
		"ops/t4.sh":                       {"t4": 1},
		"rare/a.go":                       {"t5": 1, "t2": 2},
		"rare/a_test.go":                  {"t5": 1},
		"deep/embedded/page.html":         {"t3": 1, "t2": 2},
		"all/a.go":                        {"t1": 1},
		"harness/a.go go.mod README.md":   {},
		"deep/a.go t2/a_test.go all/a.go": {"t1": 1, "t2": 1, "t3": 1},
	} {
		ranks := map[string]int{}
		for name, p := range pickByChanges(goals, graph, strings.Fields(changed)) {
			ranks[name] = p.rank
		}
		assert.Equal(t, want, ranks, changed)
	}

	third := map[string]bool{}
	for commit := range 200 {
		turned := inRotation(goals, strconv.Itoa(commit))
		order := stageNames(pickedFirst(turned, pickByChanges(turned, graph, []string{"rare/a.go"})))
		require.Equal(t, []string{"t5", "t2"}, order[:2])
		third[order[2]] = true
	}
	require.Len(t, third, 10, "the others take turns")
}

func TestPicksInThisRepository(t *testing.T) {
	goals := furtherGoals(repositoryStages(t))
	graph, err := readImports(os.DirFS("../.."))
	require.NoError(t, err)
	for changed, want := range map[string]string{
		"docs/adopting.md":                        "system/TestLifeOfAChain",
		"ops/helm/values.yaml":                    "system/kubernetes/others",
		"ops/releases":                            "system/TestMixedVersions",
		"op-shared-sequencer/sequencer/commit.go": "system/TestChaosOfSet",
		"op-e2e/system/comeback_test.go":          "system/TestComeBack",
	} {
		assert.Contains(t, pickByChanges(goals, graph, strings.Fields(changed)), want, changed)
	}
	for prefix, paths := range subjects {
		named := slices.ContainsFunc(goals, func(s stage) bool { return strings.HasPrefix(s.name, prefix) })
		assert.True(t, named, "no further stage begins with %s: update subjects in rank.go", prefix)
		for path := range strings.FieldsSeq(paths) {
			_, err := os.Stat(filepath.Join("../..", path))
			require.NoError(t, err, "update subjects in rank.go")
		}
	}
	for _, goal := range goals {
		assert.NotEmpty(t, watched(goal), "no change would pick %s: add it to subjects in rank.go", goal.name)
	}
}

// CI has every stage, and the required ones first. Every further stage leads at some commit, after what it needs.
func TestRestTurns(t *testing.T) {
	all := repositoryStages(t)
	required := ofTiers(all, short, more)
	first := map[string]bool{}
	for commit := range 1000 {
		goals := inRotation(furtherGoals(all), strconv.Itoa(commit))
		if first[goals[0].name] {
			continue
		}
		first[goals[0].name] = true
		run := stageNames(afterRequired(all, goals))
		require.Equal(t, stageNames(required), run[:len(required)])
		require.ElementsMatch(t, stageNames(ofTiers(all, extra)), run[len(required):])
		for _, s := range goals {
			require.Subset(t, run[:slices.Index(run, s.name)], strings.Fields(s.needs), s.name)
		}
	}
	require.Len(t, first, len(furtherGoals(all)))
	require.Contains(t, stageNames(required), "lint")
}

func TestChangesOfASubmission(t *testing.T) {
	for _, variable := range os.Environ() { // a hook of git sets some that name its repository
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "GIT_") {
			t.Setenv(name, "")
			require.NoError(t, os.Unsetenv(name))
		}
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	run := func(dir string, args ...string) string {
		out, err := git(dir, append([]string{"-c", "user.name=test", "-c", "user.email=test@example.org"}, args...)...)
		require.NoError(t, err)
		return out
	}
	commit := func(dir, name string, hour int) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644))
		t.Setenv("GIT_COMMITTER_DATE", fmt.Sprintf("2020-01-01T%02d:00:00Z", hour))
		run(dir, "add", ".")
		run(dir, "commit", "-m", name)
		return run(dir, "rev-parse", "HEAD")
	}
	origin := t.TempDir()
	clone := func(flags ...string) string {
		dir := t.TempDir()
		run(dir, slices.Concat([]string{"clone"}, flags, []string{"file://" + origin, "."})...)
		return dir
	}
	changes := func(dir, given string) string {
		base, _, err := findBase(dir, given)
		require.NoError(t, err)
		changed, err := changedSince(dir, base)
		require.NoError(t, err)
		return strings.Join(changed, " ")
	}
	run(origin, "init", "-b", "main")
	first := commit(origin, "a", 0)
	commit(origin, "b", 1)
	commit(origin, "c", 10)
	commit(origin, "d", 12)

	require.Equal(t, "c d", changes(origin, ""), "without a remote")
	require.Equal(t, "b c d", changes(origin, first))
	require.Equal(t, "c d", changes(origin, strings.Repeat("0", 40)), "an unknown base")
	require.Equal(t, "d", changes(clone("--depth", "2"), ""))
	branch := clone()
	require.Equal(t, "c d", changes(branch, ""), "the remote has the submission too")
	commit(branch, "e", 13)
	run(branch, "mv", "a", "f")
	require.Equal(t, "a e f", changes(branch, ""), "since the upstream branch")

	all := repositoryStages(t)
	for _, dir := range []string{clone("--depth", "1"), t.TempDir()} {
		var out strings.Builder
		require.Len(t, goalsByChanges(&out, dir, all, "", ""), len(furtherGoals(all)))
		require.Contains(t, out.String(), "in rotation, as the changes are unknown")
	}

	require.NoError(t, os.MkdirAll(filepath.Join(branch, "ops/helm"), 0o755))
	commit(branch, "ops/helm/values.yaml", 14)
	require.Equal(t, "system/kubernetes/others", goalsByChanges(io.Discard, branch, all, "", "")[0].name)
}
