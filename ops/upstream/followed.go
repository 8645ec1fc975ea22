package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/module"
)

// followedList is the file of a queue that says which changes its module takes from the project that it was forked from.
// op-geth's explains the rules.
const followedList = "followed.txt"

// release is a version of the origin. The list has its hash, since `make tidy` would drop it from go.sum.
type release struct {
	version, hash string
}

// followed is such a list.
type followed struct {
	base, newest release
	paths        []string            // files and packages whose changes are all taken
	picks        map[string][]string // names of hunks, by file
}

func parseFollowed(name string, data []byte) (*followed, error) {
	list := &followed{picks: map[string][]string{}}
	for i, line := range splitLines(data) {
		rule, _, _ := strings.Cut(line, "#")
		switch words := strings.Fields(rule); {
		case len(words) == 0:
		case words[0] == "base" && len(words) == 3:
			list.base = release{words[1], words[2]}
		case words[0] == "newest" && len(words) == 3:
			list.newest = release{words[1], words[2]}
		case words[0] == "follow" && len(words) >= 2:
			list.paths = append(list.paths, words[1:]...)
		case words[0] == "pick" && len(words) >= 3:
			list.picks[words[1]] = append(list.picks[words[1]], words[2:]...)
		default:
			return nil, fmt.Errorf("%s:%d: %q is none of `base VERSION HASH`, `newest VERSION HASH`, `follow PATH…` and `pick FILE HUNK…`", name, i+1, strings.TrimSpace(rule))
		}
	}
	if list.base.version == "" || list.newest.version == "" {
		return nil, fmt.Errorf("%s: it needs a line `base VERSION HASH` and a line `newest VERSION HASH`", name)
	}
	return list, nil
}

// follows says whether all changes to a file are taken.
func (f *followed) follows(file string) bool {
	return slices.ContainsFunc(f.paths, func(followed string) bool { return belongsTo(file, followed) })
}

// belongsTo says whether a file is the named one, or of the named package. Packages below it are others, but its testdata is its own.
func belongsTo(file, named string) bool {
	return file == named || path.Dir(file) == named || strings.HasPrefix(file, named+"/testdata/")
}

// origin is a list with the files of its two releases.
type origin struct {
	*followed
	baseFiles, newestFiles *Tree
}

func (q *Queue) readFollowed(repo string) (*followed, error) {
	name := q.Dir + "/" + followedList
	data, err := os.ReadFile(filepath.Join(repo, filepath.FromSlash(name)))
	if err != nil {
		return nil, err
	}
	return parseFollowed(name, data)
}

// readOrigin reads the queue's list, and downloads its releases.
func (q *Queue) readOrigin(repo string) (*origin, error) {
	list, err := q.readFollowed(repo)
	if err != nil {
		return nil, err
	}
	o := &origin{followed: list}
	if o.baseFiles, err = q.releaseFiles(repo, list.base); err != nil {
		return nil, err
	}
	if o.newestFiles, err = q.releaseFiles(repo, list.newest); err != nil {
		return nil, err
	}
	return o, nil
}

func (q *Queue) releaseFiles(repo string, r release) (*Tree, error) {
	dir, err := verified(repo, module.Version{Path: q.Origin, Version: r.version}, r.hash, q.Dir+"/"+followedList)
	if err != nil {
		return nil, err
	}
	return readTree(dir, nil)
}

// mend merges the listed changes into the tree of the fork. It reports all that do not fit.
func (o *origin) mend(fork *Tree) error {
	var errs []error
	files := slices.Concat(o.baseFiles.files(), o.newestFiles.files())
	for _, named := range o.paths {
		if !slices.ContainsFunc(files, func(file string) bool { return belongsTo(file, named) }) {
			errs = append(errs, fmt.Errorf("follow %s: neither release has such a file or package", named))
		}
	}
	for _, file := range o.listedFiles() {
		if err := o.mendFile(fork, file); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", file, err))
		}
	}
	return errors.Join(errs...)
}

// listedFiles are the files that are followed or have picks.
func (o *origin) listedFiles() []string {
	files := slices.Concat(o.baseFiles.files(), o.newestFiles.files())
	files = slices.DeleteFunc(files, func(file string) bool { return !o.follows(file) })
	files = slices.AppendSeq(files, maps.Keys(o.picks))
	slices.Sort(files)
	return slices.Compact(files)
}

func (o *origin) mendFile(fork *Tree, file string) error {
	base, err := o.baseFiles.contentOrNone(file)
	if err != nil {
		return err
	}
	forked, err := fork.contentOrNone(file)
	if err != nil {
		return err
	}
	taken, err := o.taken(file)
	if err != nil {
		return err
	}
	switch {
	case len(taken) == 0:
		return nil
	case o.follows(file) && !o.newestFiles.has(file) && bytes.Equal(forked, base):
		fork.remove(file)
		return nil
	}
	merged, err := merge(base, changesBetween(base, forked), taken)
	if err != nil {
		return fmt.Errorf("the fork and %s conflict: %w of %s. Pick other hunks, or mend it with lines of ours", o.newest.version, err, o.base.version)
	}
	fork.render(file, merged)
	return nil
}

// changes are the origin's changes to a file, from the base to the newest release.
func (o *origin) changes(file string) ([]change, error) {
	if !o.baseFiles.has(file) && !o.newestFiles.has(file) {
		return nil, fmt.Errorf("neither %s nor %s has it: %w", o.base.version, o.newest.version, fs.ErrNotExist)
	}
	base, err := o.baseFiles.contentOrNone(file)
	if err != nil {
		return nil, err
	}
	newest, err := o.newestFiles.contentOrNone(file)
	if err != nil {
		return nil, err
	}
	return changesBetween(base, newest), nil
}

// taken are those of a file's changes that the list names.
func (o *origin) taken(file string) ([]change, error) {
	all, err := o.changes(file)
	if err != nil {
		return nil, err
	}
	picks := o.picks[file]
	if o.follows(file) {
		if len(picks) > 0 {
			return nil, errors.New("it is followed, so delete its picks")
		}
		return all, nil
	}
	for _, name := range picks {
		if !slices.ContainsFunc(all, func(c change) bool { return c.name() == name }) {
			return nil, fmt.Errorf("%s has no hunk %s: `make geth-hunks FILE=%s` shows those that it has", o.newest.version, name, file)
		}
	}
	return slices.DeleteFunc(all, func(c change) bool { return !slices.Contains(picks, c.name()) }), nil
}
