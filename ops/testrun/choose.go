package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
)

// choose returns the named stages and groups with all that they need, in their order.
func choose(all []stage, names []string) ([]stage, error) {
	var goals []stage
	for _, name := range names {
		before := len(goals)
		for _, s := range all {
			if s.name == name || s.tier != byName && within(s.name, name) {
				goals = append(goals, s)
			}
		}
		if len(goals) == before {
			return nil, fmt.Errorf("there is no stage %q: `make test-all ARGS=-list` names them", name)
		}
	}
	return inOrder(all, goals), nil
}

// inOrder returns some stages with all that they need, in the order of all.
func inOrder(all, goals []stage) []stage {
	chosen := withNeeds(all, goals)
	return slices.DeleteFunc(slices.Clone(all), func(s stage) bool { return !slices.Contains(chosen, s) })
}

// ofTiers returns the stages of some tiers.
func ofTiers(all []stage, tiers ...tier) []stage {
	return slices.DeleteFunc(slices.Clone(all), func(s stage) bool { return !slices.Contains(tiers, s.tier) })
}

// furtherGoals returns the extra stages that no other needs.
func furtherGoals(all []stage) []stage {
	return slices.DeleteFunc(ofTiers(all, extra), func(goal stage) bool {
		return slices.ContainsFunc(all, func(s stage) bool { return lists(s.needs, goal.name) })
	})
}

// inRotation orders the goals by a commit, so that runs which end early do not all leave the same ones.
func inRotation(goals []stage, commit string) []stage {
	turn := func(s stage) []byte {
		sum := sha256.Sum256([]byte(commit + s.name))
		return sum[:]
	}
	return slices.SortedFunc(slices.Values(goals), func(a, b stage) int { return bytes.Compare(turn(a), turn(b)) })
}

// pickedFirst sorts the goals by their ranks. Equals keep their order, as do those that have none.
func pickedFirst(goals []stage, picks map[string]pick) []stage {
	rank := func(s stage) int { return cmp.Or(picks[s.name].rank, len(goals)+1) }
	return slices.SortedStableFunc(slices.Values(goals), func(a, b stage) int { return cmp.Compare(rank(a), rank(b)) })
}

// afterRequired is CI's run: the required stages in their order, and then the goals in theirs.
func afterRequired(all, goals []stage) []stage {
	return withNeeds(all, slices.Concat(ofTiers(all, short, more), goals))
}

// withoutRepeats cuts a stage down to its remainder if the run has the stage that overlaps it.
func withoutRepeats(chosen []stage) []stage {
	out := slices.Clone(chosen)
	for i, s := range out {
		if slices.ContainsFunc(chosen, func(other stage) bool { return other.name == s.overlaps }) {
			out[i].command = s.remainder
		}
	}
	return out
}

// withNeeds puts before each goal what it needs, and has no stage twice.
func withNeeds(all, goals []stage) (out []stage) {
	var add func(stage)
	add = func(goal stage) {
		if slices.Contains(out, goal) {
			return
		}
		for _, s := range all {
			if lists(goal.needs, s.name) {
				add(s)
			}
		}
		out = append(out, goal)
	}
	for _, goal := range goals {
		add(goal)
	}
	return out
}
