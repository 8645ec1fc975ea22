package setup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// addText adds a file that init composes, merged with the operator's edits.
func (r *run) addText(name, fresh string, merge merger) error {
	path := r.config(name)
	r.next.Files[name] = fresh
	r.files[name] = file{data: []byte(fresh)}
	edited, err := input.File(path, maxFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	base, recorded := r.last.Files[name]
	if !recorded {
		base = r.guessBase(name, string(edited))
	}
	if base == string(edited) {
		return nil
	}
	merged, conflicts, err := merge(base, string(edited), fresh)
	if err != nil {
		return fmt.Errorf("%s, %w; init writes the file anew if you delete it", path, err)
	}
	r.files[name] = file{data: []byte(merged)}
	if len(conflicts) > 0 {
		r.files[name+unmerged] = file{data: []byte(fresh), secret: true}
		r.warn("%s keeps your %s, although the flags ask for something else: compare it with %s", path, strings.Join(conflicts, ", "), name+unmerged)
	}
	return nil
}

// addEnv is addText for variables. Other files are made from their values after the merge.
func (r *run) addEnv(name, fresh string, secret bool) error {
	if err := r.addText(name, fresh, mergeEnv); err != nil {
		return err
	}
	data := r.files[name].data
	f, err := envfile.Parse(string(data))
	if err != nil {
		return fmt.Errorf("%s, %w", r.config(name), err)
	}
	r.files[name] = file{data: data, secret: secret, env: f.Values()}
	return nil
}

// addCopy adds a copy of a file, unless the operator has replaced the last copy. Errors: as input.File.
func (r *run) addCopy(name, from string, secret bool) error {
	path := r.config(name)
	if err := r.files.copy(name, from, secret); err != nil || from == path {
		return err
	}
	fresh := hash(r.files[name].data)
	r.next.Files[name] = fresh
	edited, err := input.File(path, maxFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	picked, ok := pick(r.last.Files[name], hash(edited), fresh)
	// A chain's newer config may schedule a fork. A key's date says nothing: a backup may have brought back a revoked one.
	if picked == fresh || !ok && !secret && newer(from, path) {
		return nil
	}
	r.files[name] = file{data: edited, secret: secret, from: path}
	r.warn("%s stays, although %s differs: delete it first to get that one", path, from)
	return nil
}

func hash(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func newer(path, than string) bool {
	a, err1 := os.Stat(path)
	b, err2 := os.Stat(than)
	return err1 == nil && err2 == nil && a.ModTime().After(b.ModTime())
}
