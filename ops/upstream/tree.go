package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Tree is a patched module as it should be on disk. Files that are taken as
// they are carry only their source.
type Tree struct {
	copied   map[string]string // path in the module -> file to copy
	rendered map[string][]byte // path in the module -> content: merged, patched or generated
}

// readTree lists the files in a directory, without the directories to leave.
func readTree(root string, leave []string) (*Tree, error) {
	t := &Tree{copied: map[string]string{}, rendered: map[string][]byte{}}
	err := fs.WalkDir(os.DirFS(root), ".", func(rel string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			t.copied[rel] = filepath.Join(root, filepath.FromSlash(rel))
		case slices.Contains(leave, rel):
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", root, err)
	}
	return t, nil
}

// files are the tree's slash-separated paths, in order.
func (t *Tree) files() []string {
	files := slices.AppendSeq(slices.Collect(maps.Keys(t.copied)), maps.Keys(t.rendered))
	slices.Sort(files)
	return files
}

func (t *Tree) has(rel string) bool {
	_, copied := t.copied[rel]
	_, rendered := t.rendered[rel]
	return copied || rendered
}

// contentOrNone is empty for a file that the tree lacks.
func (t *Tree) contentOrNone(rel string) ([]byte, error) {
	if source, ok := t.copied[rel]; ok {
		return os.ReadFile(source)
	}
	return t.rendered[rel], nil
}

func (t *Tree) render(rel string, content []byte) {
	delete(t.copied, rel)
	t.rendered[rel] = content
}

func (t *Tree) remove(rel string) {
	delete(t.copied, rel)
	delete(t.rendered, rel)
}

// write brings dst to the tree. Files that are already right are not touched, so
// that the compiler's cache stays warm.
func (t *Tree) write(dst string) error {
	for _, rel := range t.files() {
		content, err := t.contentOrNone(rel)
		if err != nil {
			return err
		}
		if err := writeIfChanged(filepath.Join(dst, filepath.FromSlash(rel)), content); err != nil {
			return err
		}
	}
	return filepath.WalkDir(dst, func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(dst, p)
		if err != nil {
			return err
		}
		if t.has(filepath.ToSlash(rel)) {
			return nil
		}
		if err := os.Remove(p); err != nil {
			return err
		}
		// Its directory too, once empty: the go command would list it.
		dir := filepath.Dir(p)
		for dir != dst && os.Remove(dir) == nil {
			dir = filepath.Dir(dir)
		}
		return nil
	})
}

func writeIfChanged(file string, content []byte) error {
	if have, err := os.ReadFile(file); err == nil && bytes.Equal(have, content) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o644)
}
