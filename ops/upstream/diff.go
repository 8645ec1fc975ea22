package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// capture writes the queue's patches and added files from an edited tree. An
// insertion that a patch already has stays in it; a new one goes to the patch named into.
func (q *Queue) capture(repo, tree string, modules, sums map[string]string, into string) error {
	if !slices.Contains(q.Patches, into) {
		return fmt.Errorf("%s has no patch %q: choose one of %s", q.Dir, into, strings.Join(q.Patches, ", "))
	}
	owner, err := q.owners(repo)
	if err != nil {
		return err
	}
	// Everything is worked out before anything is written: a refused edit leaves the queue as it was.
	e, err := q.edits(repo, tree, modules)
	if err != nil {
		return err
	}
	ours, err := q.added(repo)
	if err != nil {
		return err
	}
	gone := slices.DeleteFunc(slices.Sorted(maps.Keys(ours)), func(rel string) bool { return e.added[rel] != nil })
	if len(gone) > 0 {
		if err := q.madeFromQueue(repo, tree, sums); err != nil {
			return fmt.Errorf("%s/%s is not in %s: %w", q.Dir, gone[0], tree, err)
		}
	}

	patched := map[string][]FilePatch{}
	for _, f := range e.patched {
		for _, h := range f.Hunks {
			name := cmp.Or(owner[insertionKey(f.Path, h)], into)
			if fs := patched[name]; len(fs) == 0 || fs[len(fs)-1].Path != f.Path {
				patched[name] = append(fs, FilePatch{Path: f.Path})
			}
			last := &patched[name][len(patched[name])-1]
			last.Hunks = append(last.Hunks, h)
		}
	}
	for _, name := range q.Patches {
		if err := writeIfChanged(filepath.Join(repo, q.Dir, name), formatPatch(patched[name])); err != nil {
			return err
		}
	}
	for _, rel := range slices.Sorted(maps.Keys(e.added)) {
		if err := writeIfChanged(filepath.Join(repo, q.Dir, filepath.FromSlash(rel)), e.added[rel]); err != nil {
			return err
		}
	}
	for _, rel := range gone {
		if err := os.Remove(ours[rel]); err != nil {
			return err
		}
	}
	// The tree is what the queue now makes.
	stamp, err := q.stamp(repo, sums)
	if err != nil {
		return err
	}
	return os.WriteFile(tree+".stamp", []byte(stamp), 0o644)
}

// insertionKey names an insertion by its file and text.
func insertionKey(path string, h Hunk) string { return path + "\n" + strings.Join(h.Lines, "") }

// owners are the patches of the queue's insertions.
func (q *Queue) owners(repo string) (map[string]string, error) {
	out := map[string]string{}
	for _, name := range q.Patches {
		files, err := loadPatch(filepath.Join(repo, q.Dir, name))
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			for _, h := range f.Hunks {
				out[insertionKey(f.Path, h)] = name
			}
		}
	}
	return out, nil
}

// madeFromQueue returns an error if a tree was made from another queue: then a file that the tree
// lacks was not deleted there, but may be newer than the tree.
func (q *Queue) madeFromQueue(repo, tree string, sums map[string]string) error {
	stamp, err := q.stamp(repo, sums)
	if err != nil {
		return err
	}
	madeFrom, err := os.ReadFile(tree + ".stamp")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if string(madeFrom) != stamp {
		return errors.New("the tree was not made from this queue: delete the file, or run `make upstream` and edit again")
	}
	return nil
}

// edits are what an edited tree has beside upstream's lines.
type edits struct {
	patched []FilePatch       // in the order of the tree
	added   map[string][]byte // by slash-separated path
}

// edits compares a tree with upstream. Deletions and changes of upstream's lines are errors.
func (q *Queue) edits(repo, tree string, modules map[string]string) (*edits, error) {
	pristine, err := q.unpatched(repo, modules, everything)
	if err != nil {
		return nil, err
	}
	generated := map[string][]byte{}
	if q.Generate != nil {
		if generated, err = q.Generate(modules); err != nil {
			return nil, err
		}
	}
	out := &edits{added: map[string][]byte{}}
	err = filepath.WalkDir(tree, func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(tree, p)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		upstreams := pristine.has(rel)
		was, err := pristine.contentOrNone(rel)
		if err != nil {
			return err
		}
		pristine.remove(rel)
		if generated[rel] != nil {
			return nil
		}
		have, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		if !upstreams {
			out.added[rel] = have
			return nil
		}
		if bytes.Equal(was, have) {
			return nil
		}
		hunks, err := insertions(was, p)
		if err != nil {
			return fmt.Errorf("%s: %w", rel, err)
		}
		out.patched = append(out.patched, FilePatch{Path: rel, Hunks: hunks})
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, rel := range pristine.files() {
		if generated[rel] == nil {
			return nil, fmt.Errorf("%s: deleted: the queue only inserts lines", rel)
		}
	}
	return out, nil
}

// insertions compares an upstream file with its edited copy.
func insertions(was []byte, edited string) ([]Hunk, error) {
	cmd := exec.Command("git", "diff", "--no-index", "--no-color", "--no-ext-diff", "-U0", "-", edited)
	cmd.Stdin = bytes.NewReader(was)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 1) {
		return nil, fmt.Errorf("git diff: %w", err)
	}
	lines := splitLines(was)
	var hunks []Hunk
	inHunk := false
	for line := range strings.Lines(string(out)) {
		switch {
		case strings.HasPrefix(line, "@@"):
			inHunk = true
			head := strings.SplitN(line, "@@", 3)
			m := hunkHeader.FindStringSubmatch("@@" + head[1] + "@@")
			if m == nil {
				return nil, fmt.Errorf("upstream lines were changed or deleted (%s): the queue only inserts lines", strings.TrimSpace(head[1]))
			}
			at, err := strconv.Atoi(m[1])
			if err != nil {
				return nil, err
			}
			hunks = append(hunks, Hunk{At: at, Anchor: anchorOf(lines, at)})
		case inHunk && strings.HasPrefix(line, "+"):
			h := &hunks[len(hunks)-1]
			h.Lines = append(h.Lines, line[1:])
		}
	}
	return hunks, nil
}
