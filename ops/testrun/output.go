package main

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// findings are what a stage's output says. Go tests are named by testID.
type findings struct {
	ran     []string // passed or failed
	failed  []string
	skipped []skip
	lines   map[string][]string // of tests and packages that failed or never ended; at "" of all else
}

type skip struct{ test, reason string }

func testID(pkg, name string) string { return strings.TrimSpace(pkg + " " + name) }

// excerpt is the output that explains a failure.
func (f findings) excerpt() string {
	var all []string
	for _, id := range slices.Sorted(maps.Keys(f.lines)) {
		all = append(all, f.lines[id]...)
	}
	return strings.Join(all, "")
}

// output reads what a stage prints, which is text or events of `go test -json`, and logs it as text.
type output struct {
	findings
	log  io.Writer
	rest []byte
}

func newOutput(log io.Writer) *output {
	return &output{log: log, findings: findings{lines: map[string][]string{}}}
}

func (o *output) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		o.rest = append(o.rest, part...)
		if !bytes.HasSuffix(part, []byte("\n")) {
			break
		}
		if err := o.flush(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

var (
	textSkip = regexp.MustCompile(`(?:SKIPPED:|﹣) (.*)`) // by our scripts, and by Node's test runner
	position = regexp.MustCompile(`^\s*\S+\.go:\d+:`)
	frame    = regexp.MustCompile(`^\s*(=== |--- SKIP)`)
)

// flush takes what has been written as one line.
func (o *output) flush() error {
	var e struct{ Action, Package, Test, Output string }
	if json.Unmarshal(o.rest, &e) != nil || e.Action == "" {
		e.Output = string(o.rest)
		if m := textSkip.FindStringSubmatch(e.Output); m != nil {
			o.skipped = append(o.skipped, skip{reason: m[1]})
		}
	}
	o.rest = o.rest[:0]
	id := testID(e.Package, e.Test)
	if e.Output != "" && !frame.MatchString(e.Output) {
		o.keep(id, e.Output)
	}
	switch e.Action {
	case "pass":
		o.ran = append(o.ran, id)
		delete(o.lines, id)
	case "fail":
		o.ran = append(o.ran, id)
		o.failed = append(o.failed, id)
	case "skip":
		if e.Test != "" { // else a package has no tests
			o.skipped = append(o.skipped, skip{test: id, reason: lastMessage(o.lines[id])})
		}
		delete(o.lines, id)
	}
	_, err := io.WriteString(o.log, e.Output)
	return err
}

// keep keeps both ends of long output: a panic has its cause at the beginning, a script at the end.
func (o *output) keep(id, line string) {
	const head, tail = 25, 50
	lines := append(o.lines[id], line)
	if len(lines) > head+tail {
		lines = slices.Replace(lines, head, head+2, "…\n")
	}
	o.lines[id] = lines
}

func lastMessage(lines []string) string {
	if len(lines) == 0 {
		return "no reason given"
	}
	return strings.TrimSpace(position.ReplaceAllString(lines[len(lines)-1], ""))
}
