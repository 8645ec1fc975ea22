// Package shipped compares the settings of op-geth and op-node, wherever we write them, with those that init writes. So tests
// run what operators run, and each exception stands in one list, in differences.go.
package shipped

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// Settings are a program's, by name, with the defaults filled in.
type Settings map[string]string

// Place is where we write a program's settings without init, or change those of init.
type Place string

// Pair is a program as init sets it up, and as a place does.
type Pair struct{ Init, Got Settings }

// Compare fails the test if a place differs from init in a way that the list does not have. The pairs must show all that the list
// has for that place, so that it holds no excuse which is no longer needed.
func Compare(t testing.TB, place Place, pairs ...Pair) {
	t.Helper()
	if found := problems(differences, place, pairs); len(found) > 0 {
		t.Errorf("%s: use the settings of init, or give the reason in op-e2e/internal/shipped/differences.go:\n%s", place, strings.Join(found, "\n"))
	}
}

// Unlisted names the settings in which a pair differs although the list does not say so for any of some places.
func Unlisted(pair Pair, places ...Place) []string {
	var patterns []string
	for _, place := range places {
		patterns = append(patterns, patternsOf(differences, place)...)
	}
	unlisted, _ := match(patterns, pair)
	return unlisted
}

func problems(list []difference, place Place, pairs []Pair) (out []string) {
	patterns := patternsOf(list, place)
	var used []string
	for _, pair := range pairs {
		unlisted, listed := match(patterns, pair)
		out = append(out, unlisted...)
		used = append(used, listed...)
	}
	for _, pattern := range patterns {
		if !slices.Contains(used, pattern) {
			out = append(out, pattern+": listed, but the same as init's")
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// match returns the differences of a pair that no pattern excuses, and the patterns that excuse the others.
func match(patterns []string, pair Pair) (unlisted, used []string) {
	all := maps.Clone(pair.Init)
	maps.Copy(all, pair.Got)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		want, got := pair.Init[name], pair.Got[name]
		movedOnly := want != "" && got != "" && find(locations, name) != ""
		if want == got || movedOnly {
			continue
		}
		pattern := find(patterns, name)
		if pattern == "" || find(fixed, name) != "" {
			unlisted = append(unlisted, fmt.Sprintf("%s: %q, and init has %q", name, got, want))
			continue
		}
		used = append(used, pattern)
	}
	return unlisted, used
}

func patternsOf(list []difference, place Place) (patterns []string) {
	for _, d := range list {
		if slices.Contains(d.in, place) {
			patterns = append(patterns, strings.Fields(d.settings)...)
		}
	}
	return patterns
}

// find returns the first pattern that a name matches, or nothing.
func find(patterns []string, name string) string {
	for _, pattern := range patterns {
		if ok, _ := path.Match(pattern, name); ok {
			return pattern
		}
	}
	return ""
}
