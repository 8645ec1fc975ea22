package main

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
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

// rest returns the extra stages and what they need. The commit decides which comes first, so that runs which end early
// do not all leave the same ones.
func rest(all []stage, commit string) []stage {
	goals := slices.DeleteFunc(ofTiers(all, extra), func(goal stage) bool {
		return slices.ContainsFunc(all, func(s stage) bool { return slices.Contains(strings.Fields(s.needs), goal.name) })
	})
	first := int(crc32.ChecksumIEEE([]byte(commit)) % uint32(len(goals)))
	return withNeeds(all, slices.Concat(goals[first:], goals[:first]))
}

// withNeeds puts before each goal what it needs, and has no stage twice.
func withNeeds(all, goals []stage) (out []stage) {
	var add func(stage)
	add = func(goal stage) {
		if slices.Contains(out, goal) {
			return
		}
		for _, s := range all {
			if slices.Contains(strings.Fields(goal.needs), s.name) {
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
