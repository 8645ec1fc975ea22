// Command apidiff fails if the Go API in the working directory is incompatible with that of a commit, or has grown without a reason.
//
//	go run ./ops/apidiff <commit>…
//
// The last commit is the newest release. The ones before it are only checked for lost names: their types were compared when
// the next release was made, and the library takes a type that has moved behind an alias for another one.
//
// ops/apidiff/<commit>.txt, if it exists, lists the differences that are known. docs/upgrading.md has their replacements.
//
// Outside client/ and internal/, an exported name that the newest release lacks needs a reason in ops/apidiff/added.txt.
// Import paths, methods and fields count as names.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "apidiff:", err)
		os.Exit(1)
	}
}

func run(commits []string) error {
	if len(commits) == 0 {
		return errors.New("expected commits to compare with, such as those in ops/releases")
	}
	now, err := parse(os.DirFS("."))
	if err != nil {
		return err
	}
	releases := make([]*tree, len(commits))
	for i, commit := range commits {
		if releases[i], err = parseCommit(commit); err != nil {
			return err
		}
	}
	if err := link(append(releases, now)...); err != nil {
		return err
	}
	var failed []error
	for i, commit := range commits {
		known, err := os.ReadFile("ops/apidiff/" + commit + ".txt")
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		found, err := breaks(releases[i], now, string(known))
		if err != nil {
			return fmt.Errorf("comparing with %s: %w", commit, err)
		}
		if i < len(commits)-1 {
			found = slices.DeleteFunc(found, func(line string) bool { return !strings.HasSuffix(line, " removed") })
		}
		if len(found) > 0 {
			failed = append(failed, fmt.Errorf("incompatible with %s; keep each of these, if need be as a deprecated forwarder:\n%s", commit, strings.Join(found, "\n")))
		}
	}
	list, err := os.ReadFile(addedList)
	if err != nil {
		return fmt.Errorf("reading the reasons for new names: %w", err)
	}
	failed = append(failed, checkAdded(releases[len(releases)-1], now, string(list)))
	return errors.Join(failed...)
}

// breaks lists the incompatible changes that are not among the known lines.
func breaks(old, now *tree, known string) (found []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(old.files)) {
		if isInternal(name) {
			continue
		}
		changes, err := compare(old, now, name)
		if err != nil {
			return nil, err
		}
		for _, c := range changes {
			line := strings.ReplaceAll(name+": "+c.Message, module, "")
			if !c.Compatible && !strings.Contains("\n"+known, "\n"+line+"\n") {
				found = append(found, line)
			}
		}
	}
	return found, nil
}

func compare(old, now *tree, name string) ([]apidiff.Change, error) {
	if now.files[name] == nil {
		return []apidiff.Change{{Message: "package removed"}}, nil
	}
	before, err := old.Import(name)
	if err != nil {
		return nil, err
	}
	after, err := now.Import(name)
	if err != nil {
		return nil, err
	}
	return apidiff.Changes(before, after).Changes, nil
}
