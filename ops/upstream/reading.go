package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// programs are the released ones that link op-geth.
var programs = []string{"github.com/ethereum/go-ethereum/cmd/geth", "./op-node/cmd", "./op-shared-sequencer/cmd"}

// showUnread prints what has changed in the origin between the release that was last read and a later one.
func (q *Queue) showUnread(w io.Writer, repo, version string) error {
	list, err := q.readFollowed(repo)
	if err != nil {
		return err
	}
	later, err := download(repo, module.Version{Path: q.Origin, Version: version})
	if err != nil {
		return err
	}
	if semver.Compare(later.Version, list.newest.version) <= 0 {
		say("nothing to read in %s: %s has been read", later.Version, list.newest.version)
		return nil
	}
	readFiles, err := q.releaseFiles(repo, list.newest)
	if err != nil {
		return err
	}
	laterFiles, err := readTree(later.Dir, nil)
	if err != nil {
		return err
	}
	linked, err := q.linkedPackages(repo)
	if err != nil {
		return err
	}
	count, err := list.writeUnread(w, readFiles, laterFiles, linked)
	if err != nil {
		return err
	}
	say("%d files that we link and do not follow have changed from %s to %s. Once you have read them, put this into %s/%s:\nnewest %s %s",
		count, list.newest.version, later.Version, q.Dir, followedList, later.Version, later.Sum)
	return nil
}

// writeUnread writes the diff of the linked packages' files, but for tests and what is followed, and counts the files.
func (f *followed) writeUnread(w io.Writer, read, later *Tree, linked []string) (int, error) {
	files := slices.Concat(read.files(), later.files())
	slices.Sort(files)
	count := 0
	for _, file := range slices.Compact(files) {
		if !isSource(file) || !slices.Contains(linked, path.Dir(file)) || f.follows(file) {
			continue
		}
		before, err := read.contentOrNone(file)
		if err != nil {
			return 0, err
		}
		after, err := later.contentOrNone(file)
		if err != nil {
			return 0, err
		}
		changed := diff.Diff("a/"+file, before, "b/"+file, after)
		if len(changed) == 0 {
			continue
		}
		if _, err := w.Write(changed); err != nil {
			return 0, err
		}
		count++
	}
	return count, nil
}

func isSource(file string) bool {
	return slices.Contains([]string{".go", ".s", ".c", ".h", ".js"}, path.Ext(file)) && !strings.HasSuffix(file, "_test.go")
}

// linkedPackages are the directories of the module's packages that the programs link.
func (q *Queue) linkedPackages(repo string) ([]string, error) {
	cmd := exec.Command("go", append([]string{"list", "-deps"}, programs...)...)
	cmd.Dir = repo
	cmd.Env = append(os.Environ(), "GOWORK=") // in the workspace, unlike this program
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages of the programs, after `make upstream`: %w", err)
	}
	var dirs []string
	for pkg := range strings.FieldsSeq(string(out)) {
		if dir, ok := strings.CutPrefix(pkg+"/", q.Module+"/"); ok {
			dirs = append(dirs, path.Clean(dir))
		}
	}
	return dirs, nil
}

// showHunks prints the origin's changes to a file since the base, each under the line that picks it.
func (o *origin) showHunks(w io.Writer, file string) error {
	changes, err := o.changes(file)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	for _, c := range changes {
		note := ""
		if o.follows(file) || slices.Contains(o.picks[file], c.name()) {
			note = " # taken"
		}
		if _, err := fmt.Fprintf(w, "pick %s %s%s\n%s", file, c.name(), note, c.text()); err != nil {
			return err
		}
	}
	return nil
}
