// Command mutations shows that a seeded test fails without any one defence of the wallets' queue, or of sketches. It runs in the
// repository's root, and takes the names of mutations, or none for all.
//
// It compiles the test once, with all mutations in an overlay, and chooses one for each run by an environment variable. The
// sources stay as they are.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const testPackage = "internal/remote/synccall"

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(names []string) error {
	chosen, err := choose(names)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "mutations")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := search{binary: filepath.Join(dir, "search.test"), sound: map[string]bool{}}
	if err := compile(dir, s.binary); err != nil {
		return err
	}
	var failures []error
	for _, m := range chosen {
		failures = append(failures, s.find(m))
	}
	return errors.Join(failures...)
}

func choose(names []string) (chosen []mutation, _ error) {
	all := slices.CompactFunc(slices.Clone(mutations), func(a, b mutation) bool { return a.name == b.name })
	if len(names) == 0 {
		return all, nil
	}
	for _, name := range names {
		i := slices.IndexFunc(all, func(m mutation) bool { return m.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no mutation %q: see ops/mutations/table.go", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// mutate returns the changed sources, by their paths below the root.
func mutate(root string) (map[string]string, error) {
	sources := map[string]string{}
	for _, m := range mutations {
		if sources[m.file] == "" {
			text, err := os.ReadFile(filepath.Join(root, m.file))
			if err != nil {
				return nil, fmt.Errorf("mutation %s: %w", m.name, err)
			}
			sources[m.file] = packageClause.ReplaceAllString(string(text), `$0; import mutationenv "os"`)
		}
		if n := strings.Count(sources[m.file], m.code); n != 1 {
			return nil, fmt.Errorf("mutation %s: %s has %q %d times, expected once: update ops/mutations/table.go", m.name, m.file, m.code, n)
		}
		with := strings.NewReplacer("CODE", m.code, "ON", fmt.Sprintf(`(mutationenv.Getenv("MUTATION") == %q)`, m.name)).Replace(m.with)
		sources[m.file] = strings.Replace(sources[m.file], m.code, with, 1)
	}
	return sources, nil
}

func compile(dir, binary string) error {
	sources, err := mutate(".")
	if err != nil {
		return err
	}
	replace := map[string]string{}
	for path, text := range sources {
		replace[path] = filepath.Join(dir, strings.ReplaceAll(path, "/", "_"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return err
		}
	}
	overlay := filepath.Join(dir, "overlay.json")
	encoded, _ := json.Marshal(map[string]any{"Replace": replace}) // strings only
	if err := os.WriteFile(overlay, encoded, 0o600); err != nil {
		return err
	}
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", binary, "./"+testPackage).CombinedOutput(); err != nil {
		return fmt.Errorf("compiling the mutations: %w\n%s", err, out)
	}
	return nil
}

// search is the compiled test.
type search struct {
	binary string
	sound  map[string]bool // tests and their seeds that have passed without a mutation
}

// finding is a seed that fails, with the promise that is broken. The zero value is none.
type finding struct{ seed, broken string }

// find tries the mutation's own seed, and then all.
func (s search) find(m mutation) error {
	test := cmp.Or(otherTests[m.name], usualTest)
	found, err := s.run(test, m.name, strconv.Itoa(m.seed))
	if err == nil && found.seed == "" {
		found, err = s.run(test, m.name, ".*")
	}
	if err != nil {
		return err
	}
	if found.seed == "" {
		return fmt.Errorf("no seed finds the mutation %s: %s has to draw a case that needs this defence", m.name, test)
	}
	if !s.sound[test+found.seed] {
		without, err := s.run(test, "", found.seed)
		if err != nil || without.seed != "" {
			return cmp.Or(err, fmt.Errorf("seed %s fails without any mutation: %s", without.seed, without.broken))
		}
		s.sound[test+found.seed] = true
	}
	fmt.Printf("%-18s  seed %2s  %s\n", m.name, found.seed, found.broken)
	return nil
}

var failure = regexp.MustCompile(`(?s)--- FAIL: \w+/(\d+).*?Messages:\s+([^\n]*)`)

// run runs the seeds that match a pattern, until one fails. A crash is no finding.
func (s search) run(test, name, seeds string) (finding, error) {
	cmd := exec.Command(s.binary, "-test.failfast", "-test.run", "^"+test+"$/^"+seeds+"$")
	cmd.Dir, cmd.Env = testPackage, append(os.Environ(), "MUTATION="+name)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return finding{}, nil
	}
	if match := failure.FindStringSubmatch(string(out)); match != nil {
		return finding{match[1], match[2]}, nil
	}
	return finding{}, fmt.Errorf("with the mutation %q the search names no broken promise: %w\n%s", name, err, out)
}
