package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Queue is what the project adds to one upstream module.
type Queue struct {
	Name   string // directory below build/upstream
	Module string // import path under which the workspace uses the module
	Dir    string // queue directory, relative to the repository
	// Origin is the module that this one is a fork of, if the queue takes changes from it: see followedList.
	Origin string
	// Patches are the queue's patch files, in the order in which they insert at the same place.
	Patches []string
	// Leave lists the module's directories that no build needs.
	Leave []string
	// Fixtures are files in those directories that upstream's tests read.
	Fixtures []string
	// Affected are packages that the queue leaves alone, but whose tests depend on it, or on op-geth in go-ethereum's place.
	Affected []string
	// Generate makes files that the module lacks, or has an old version of.
	// It returns them by slash-separated path.
	Generate func(modules map[string]string) (map[string][]byte, error)
}

const (
	gethModule     = "github.com/ethereum/go-ethereum"
	optimismModule = "github.com/ethereum-optimism/optimism"
)

var queues = []Queue{
	{
		Name: "op-geth", Module: gethModule, Dir: "op-geth-patches",
		Origin:   gethModule,
		Patches:  []string{"karst.patch", "lagoon.patch", "sessions.patch"},
		Affected: []string{"trie/bintrie"},
		Generate: gethRegistry,
	},
	{
		Name: "optimism", Module: optimismModule, Dir: "op-node/patches",
		Patches: []string{"queue.patch"},
		Leave:   []string{"docs", "rust", ".github", ".circleci"},
		Fixtures: []string{
			"rust/kona/crates/protocol/genesis/tests/fixtures/rollup_config_cross_language.json",
			"rust/kona/crates/protocol/protocol/testdata/l1_info_vectors.json",
		},
		Affected: []string{"op-node/chaincfg", "op-node/superchain", "op-service/eth"},
		Generate: optimismRegistry,
	},
	{
		Name: "cometbft", Module: "github.com/cometbft/cometbft", Dir: "cometbft-patches",
		Patches: []string{"queue.patch"},
		Leave:   []string{"docs", ".github"},
	},
}

// notAdded are the files of a queue directory that are about the queue.
func notAdded(rel string) bool {
	if strings.Contains(rel, "/") {
		return false
	}
	return rel == "go.mod" || rel == "README.md" || rel == "LICENSE" || rel == followedList || strings.HasSuffix(rel, ".patch")
}

// added lists the files of ours, by slash-separated path in the module.
func (q *Queue) added(repo string) (map[string]string, error) {
	root := filepath.Join(repo, filepath.FromSlash(q.Dir))
	out := map[string]string{}
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return err
		}
		if rel = filepath.ToSlash(rel); !notAdded(rel) {
			out[rel] = p
		}
		return nil
	})
	return out, err
}

// only says whether a file of the queue belongs to the chosen part of it.
type only func(patch, addedFile string) bool

func everything(string, string) bool { return true }

// rulesOnly is the part of the op-geth queue that an independent verifier needs: the
// rules of Karst and Lagoon and the pathdb guard, nothing of block building, and none of
// go-ethereum's changes.
func rulesOnly(patch, addedFile string) bool {
	if patch != "" {
		return patch == "karst.patch" || patch == "lagoon.patch"
	}
	base := strings.TrimSuffix(strings.TrimSuffix(path.Base(addedFile), ".go"), "_test")
	return strings.HasSuffix(base, "_karst") || strings.HasSuffix(base, "_lagoon")
}

// unpatched is the module as the patches find it: with the changes that it takes from its origin.
func (q *Queue) unpatched(repo string, modules map[string]string, part only) (*Tree, error) {
	t, err := readTree(modules[q.Module], q.Leave)
	if err != nil {
		return nil, err
	}
	for _, rel := range q.Fixtures {
		t.copied[rel] = filepath.Join(modules[q.Module], filepath.FromSlash(rel))
	}
	if q.Origin == "" || !part(followedList, "") {
		return t, nil
	}
	origin, err := q.readOrigin(repo)
	if err != nil {
		return nil, err
	}
	if err := origin.mend(t); err != nil {
		return nil, fmt.Errorf("%s/%s does not fit:\n%w", q.Dir, followedList, err)
	}
	return t, nil
}

// plan works out the whole tree before anything is written, so that a hunk that
// does not fit leaves no half-patched tree.
func (q *Queue) plan(repo string, modules map[string]string, part only) (*Tree, error) {
	t, err := q.unpatched(repo, modules, part)
	if err != nil {
		return nil, err
	}

	byFile := map[string][]namedPatch{}
	for _, name := range q.Patches {
		if !part(name, "") {
			continue
		}
		files, err := loadPatch(filepath.Join(repo, filepath.FromSlash(q.Dir), name))
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			byFile[f.Path] = append(byFile[f.Path], namedPatch{q.Dir + "/" + name, f})
		}
	}
	for _, file := range slices.Sorted(maps.Keys(byFile)) {
		if !t.has(file) {
			return nil, &MisfitError{Patch: byFile[file][0].name, File: file, Hunk: 1, Reason: "upstream has no such file"}
		}
		content, err := t.contentOrNone(file)
		if err != nil {
			return nil, err
		}
		patched, err := insertAll(content, byFile[file])
		if err != nil {
			return nil, err
		}
		t.render(file, patched)
	}

	ours, err := q.added(repo)
	if err != nil {
		return nil, err
	}
	for rel, p := range ours {
		if !part("", rel) {
			continue
		}
		if t.has(rel) {
			return nil, fmt.Errorf("%s/%s: upstream has a file of this name; a queue adds files, it does not replace them", q.Dir, rel)
		}
		t.copied[rel] = p
	}

	if q.Generate != nil {
		made, err := q.Generate(modules)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", q.Name, err)
		}
		for rel, content := range made {
			t.render(rel, content)
		}
	}
	return t, nil
}

// stamp names the inputs of a tree by content: the modules by their go.sum lines,
// the queue and this program by their files.
func (q *Queue) stamp(repo string, sums map[string]string) (string, error) {
	h := sha256.New()
	for _, m := range slices.Sorted(maps.Keys(sums)) {
		fmt.Fprintln(h, m, sums[m])
	}
	for _, dir := range []string{q.Dir, "ops/upstream"} {
		err := filepath.WalkDir(filepath.Join(repo, filepath.FromSlash(dir)), func(p string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || dir != q.Dir && strings.HasSuffix(p, "_test.go") {
				return err
			}
			content, err := os.ReadFile(p)
			if err != nil {
				return err
			}
			rel, err := filepath.Rel(repo, p)
			fmt.Fprintf(h, "%s %x\n", filepath.ToSlash(rel), sha256.Sum256(content))
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// apply makes build/upstream/<name>, or finds it already made.
func (q *Queue) apply(repo, dst string, modules, sums map[string]string, part only) (changed bool, err error) {
	want, err := q.stamp(repo, sums)
	if err != nil {
		return false, err
	}
	stampFile := dst + ".stamp"
	if have, err := os.ReadFile(stampFile); err == nil && string(have) == want {
		if _, err := os.Stat(filepath.Join(dst, "go.mod")); err == nil {
			return false, nil
		}
	}
	tree, err := q.plan(repo, modules, part)
	if err != nil {
		return false, err
	}
	if err := os.Remove(stampFile); err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	if err := os.MkdirAll(dst, 0o755); err != nil {
		return false, err
	}
	if err := tree.write(dst); err != nil {
		return false, fmt.Errorf("writing %s: %w", dst, err)
	}
	return true, os.WriteFile(stampFile, []byte(want), 0o644)
}
