package main

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// submissionSpan is how far back a submission's commits are taken to reach if no branch says so. Too many commits only
// blur the order of the further stages, while too few hide a change.
const submissionSpan = 6 * time.Hour

func git(repo string, args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Dir = repo
	var complaint strings.Builder
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

// findBase returns the commit that a submission began from, and how it was found. A given commit that the clone lacks
// is passed over: CI services name one after a forced push, and in shallow clones.
func findBase(repo, given string) (base, source string, err error) {
	head, err := git(repo, "rev-parse", "HEAD")
	if err != nil {
		return "", "", err
	}
	var note string
	if given != "" {
		if base, err := git(repo, "merge-base", "--end-of-options", given, head); err == nil {
			return base, "as given", nil
		}
		note = fmt.Sprintf(", as this clone has no history in common with %q", given)
	}
	for _, branch := range []string{"@{upstream}", "origin/HEAD", "origin/main"} {
		// In a clone of the submission itself, these are the head.
		if base, err := git(repo, "merge-base", branch, head); err == nil && base != head {
			return base, "where it left " + branch + note, nil
		}
	}
	base, err = beforeRecentCommits(repo)
	return base, "before the recent commits" + note, err
}

// beforeRecentCommits returns the newest commit that is older than the head by submissionSpan, or else the oldest in the clone.
func beforeRecentCommits(repo string) (base string, err error) {
	log, err := git(repo, "log", "--first-parent", "--format=%H %ct", "HEAD", "--")
	if err != nil {
		return "", err
	}
	var newest time.Time
	for line := range strings.Lines(log) {
		commit, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		seconds, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return "", fmt.Errorf("the time of commit %s: %w", commit, err)
		}
		made := time.Unix(seconds, 0)
		if newest.IsZero() {
			newest = made
			continue
		}
		base = commit
		if newest.Sub(made) > submissionSpan {
			break
		}
	}
	if base == "" {
		return "", errors.New("this clone has only one commit: git fetch --unshallow")
	}
	return base, nil
}

// changedSince returns the tracked paths that differ from a commit, whether committed or not. A file that moved counts at both places.
func changedSince(repo, base string) ([]string, error) {
	out, err := git(repo, "diff", "--name-only", "--no-renames", "-z", base, "--")
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}
