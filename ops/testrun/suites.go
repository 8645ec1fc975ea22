package main

import (
	"slices"
	"strings"
)

// suites are the Go tests by how they run.
type suites struct {
	// `make test` runs each unit test in one of these, with -short.
	core       []test // `make test-more` has them under the race detector, and a run with both has them only there
	sequential []test // in packages of the core, but never under the detector
	plain      []test

	// `make test-more` adds the tests of docs, packaging and the patch queues' tools.
	ops []test

	// `make test-all` adds these.
	extra            []test
	long             []test // in full
	concurrent       []test // the other packages with goroutines, under the race detector
	sequentialOthers []test // what that leaves out
	racyPatches      []test
	fuzz             []test
	modules          []test // they have other versions of upstream

	patches, e2e, system []test
}

func sortTests(tests []test) (s suites) {
	for _, t := range tests {
		if strings.HasPrefix(t.name, "Fuzz") && patched[t.module] == "" {
			s.fuzz = append(s.fuzz, t)
		}
		switch {
		case patched[t.module] != "":
			s.patches = append(s.patches, t)
			if !sequential(t) {
				s.racyPatches = append(s.racyPatches, t)
			}
		case t.module != ".":
			s.modules = append(s.modules, t)
		case t.dir == "op-e2e/system":
			s.system = append(s.system, t)
		case t.in("op-e2e"):
			s.e2e = append(s.e2e, t)
		case t.extra:
			s.extra = append(s.extra, t)
		default:
			s.addUnit(t)
		}
	}
	return s
}

func (s *suites) addUnit(t test) {
	if t.shortened {
		s.long = append(s.long, t)
	}
	inCore := t.concurrent && slices.ContainsFunc(core, t.in)
	switch {
	case t.in("ops"):
		s.ops = append(s.ops, t)
	case inCore && sequential(t):
		s.sequential = append(s.sequential, t)
	case inCore:
		s.core = append(s.core, t)
	default:
		s.plain = append(s.plain, t)
		switch {
		case !t.concurrent || t.in("op-node") || t.in("packages"): // upstream's op-node has races of its own
		case sequential(t):
			s.sequentialOthers = append(s.sequentialOthers, t)
		default:
			s.concurrent = append(s.concurrent, t)
		}
	}
}

// byDir groups the tests that are extra, or those that are not.
func byDir(tests []test, extra bool) [][]test {
	return groupBy(slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return t.extra != extra }), func(t test) string { return t.dir })
}

func groupBy(tests []test, of func(test) string) (groups [][]test) {
	for _, key := range distinct(tests, of) {
		groups = append(groups, slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return of(t) != key }))
	}
	return groups
}

func distinct(tests []test, of func(test) string) []string {
	var out []string
	for _, t := range tests {
		out = append(out, of(t))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func imports(suites ...[]test) string {
	return strings.Join(distinct(slices.Concat(suites...), func(t test) string { return t.pkg }), " ")
}

func files(suites ...[]test) string {
	return strings.Join(distinct(slices.Concat(suites...), func(t test) string { return t.file }), " ")
}

func names(suites ...[]test) string {
	return "'^(" + strings.Join(distinct(slices.Concat(suites...), func(t test) string { return t.name }), "|") + ")$' "
}
