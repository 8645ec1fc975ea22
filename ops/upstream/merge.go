package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
)

// change is a hunk without context: it replaces the lines old, which follow line at of a file, by new.
type change struct {
	at       int
	old, new []string
}

func (c change) end() int { return c.at + len(c.old) }

func (c change) equal(other change) bool {
	return c.at == other.at && slices.Equal(c.old, other.old) && slices.Equal(c.new, other.new)
}

// text is the change as a diff shows it.
func (c change) text() string {
	var b strings.Builder
	for _, line := range c.old {
		b.WriteString("-" + line)
	}
	for _, line := range c.new {
		b.WriteString("+" + line)
	}
	return b.String()
}

// name identifies a change without quoting it. A release that alters the change gives it another name.
func (c change) name() string {
	return fmt.Sprintf("%d:%.4x", c.at, sha256.Sum256([]byte(c.text())))
}

// changesBetween lists what turns one file into another. It does not ask git, whose hunks vary with its version and settings.
func changesBetween(from, to []byte) []change {
	return split(change{old: splitLines(from), new: splitLines(to)})
}

// split makes a change into the smallest ones, so that a fix can be picked without its neighbours. The diff anchors only
// at lines that occur once, and more lines do so within each of its changes.
func split(whole change) []change {
	var smallest []change
	for _, part := range anchoredChanges(whole.old, whole.new) {
		part.at += whole.at
		if part.equal(whole) {
			return []change{whole}
		}
		smallest = append(smallest, split(part)...)
	}
	return smallest
}

func anchoredChanges(fromLines, toLines []string) []change {
	var changes []change
	var fromAt, toAt int
	inChange := false
	current := func() *change {
		if !inChange {
			changes = append(changes, change{at: fromAt})
			inChange = true
		}
		return &changes[len(changes)-1]
	}
	for _, line := range diffBody(joinLines(fromLines), joinLines(toLines)) {
		switch line[0] {
		case '@':
			// Both files skip the same lines to get to the next hunk. It is numbered from 1, or 0 in an empty file.
			var first int
			_, _ = fmt.Sscanf(line, "@@ -%d", &first)
			skipped := max(first-1, 0) - fromAt
			fromAt += skipped
			toAt += skipped
			inChange = false
		case ' ':
			fromAt++
			toAt++
			inChange = false
		case '-':
			c := current()
			c.old = append(c.old, fromLines[fromAt])
			fromAt++
		case '+':
			c := current()
			c.new = append(c.new, toLines[toAt])
			toAt++
		}
	}
	return changes
}

// diffBody is a unified diff without the lines that name the files.
func diffBody(from, to []byte) []string {
	const headerLines = 3
	lines := splitLines(diff.Diff("from", from, "to", to))
	return lines[min(headerLines, len(lines)):]
}

// merge applies two lists of changes to the file that both start from. Changes that overlap or touch are a conflict,
// unless they are the same.
func merge(base []byte, ours, theirs []change) ([]byte, error) {
	all := slices.Concat(ours, theirs)
	slices.SortStableFunc(all, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	all = slices.CompactFunc(all, change.equal)

	lines := splitLines(base)
	var out []string
	done := 0
	for i, c := range all {
		if i > 0 && c.at <= done {
			return nil, fmt.Errorf("both have changed the lines around %d", c.at+1)
		}
		out = append(out, lines[done:c.at]...)
		out = append(out, c.new...)
		done = c.end()
	}
	out = append(out, lines[done:]...)
	return joinLines(out), nil
}

func joinLines(lines []string) []byte { return []byte(strings.Join(lines, "")) }
