package setup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// maxFile is above the size of a chain's genesis, in bytes.
const maxFile = 1 << 30

type file struct {
	data   []byte
	secret bool              // only the operator's user may read it
	from   string            // what it is a copy of
	env    map[string]string // its variables, if it has such
}

// files are by their names in Layout.Config.
type files map[string]file

func (f files) has(name string) bool {
	_, ok := f[name]
	return ok
}

func (f files) copy(name, from string, secret bool) error {
	data, err := input.File(from, maxFile)
	if err == nil {
		f[name] = file{data: data, secret: secret, from: from}
	}
	return err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// write writes settings and units, or none of them if one is in the way.
func (r *run) write(out io.Writer) error {
	all := r.unitFiles()
	for name, f := range r.files {
		all[r.config(name)] = f
	}
	paths := slices.Sorted(maps.Keys(all))
	var differ []string
	same := map[string]bool{}
	for _, path := range paths {
		old, err := input.File(path, maxFile)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case bytes.Equal(old, all[path].data):
			same[path] = true
		case path != r.config(installed.PublicFile) && !strings.HasSuffix(path, unmerged): // no program depends on these
			differ = append(differ, path)
		}
	}
	if len(differ) > 0 && !r.Force {
		return fmt.Errorf("no settings are written, as these would change: %s: --force changes them, and keeps your edits", strings.Join(differ, ", "))
	}
	// The next run takes the chains' files from here, even if there are none.
	configErr := makeDir(r.config(filepath.Dir(rollupFile)))
	dataErr := r.makeData(r.nodeDir())
	if err := cmp.Or(configErr, dataErr); err != nil {
		return err
	}
	for _, c := range r.ownEngines() {
		if err := r.makeData(r.clientDir(c)); err != nil {
			return err
		}
	}
	for _, path := range differ {
		kept := path + ".old"
		for n := 2; exists(kept); n++ {
			kept = fmt.Sprintf("%s.old%d", path, n)
		}
		if err := os.Link(path, kept); err != nil {
			return err
		}
		fmt.Fprintln(out, "kept ", kept)
	}
	for _, path := range paths {
		if err := r.put(path, all[path]); err != nil {
			return err
		}
		if !same[path] {
			fmt.Fprintln(out, "wrote", path)
		}
	}
	return nil
}

func (l Layout) put(path string, f file) error {
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if isLinkTo(path, f.data) {
		return nil
	}
	if err := durable.Replace(durable.OS{}, path, f.data); err != nil {
		return err
	}
	if f.secret {
		return l.give(path)
	}
	return os.Chmod(path, 0o644)
}

// isLinkTo recognises a file that the operator keeps elsewhere, such as a key from a secret store.
func isLinkTo(path string, data []byte) bool {
	if _, err := os.Readlink(path); err != nil {
		return false
	}
	linked, err := input.File(path, maxFile)
	return err == nil && bytes.Equal(linked, data)
}

// makeDir makes directories that the units' user can enter, whatever root's umask is.
func makeDir(path string) error {
	if exists(path) {
		return nil
	}
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o755); err != nil {
		return err
	}
	return os.Chmod(path, 0o755)
}

// makeData makes a program's directory. State itself keeps its owner: it may be a disk that others use too.
func (l Layout) makeData(path string) error {
	if err := makeDir(l.State); err != nil {
		return err
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return l.give(path)
}

// give gives a file, or a directory with all in it, to the units' user. No link in it leads root elsewhere.
func (l Layout) give(path string) error {
	if l.units == "" {
		return nil
	}
	root, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), filepath.Base(path), func(name string, _ fs.DirEntry, err error) error {
		if err == nil {
			err = root.Lchown(name, l.uid, l.gid)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a program that runs has removed it
			return fmt.Errorf("giving %s to %s: %w", path, serviceUser, err)
		}
		return nil
	})
}
