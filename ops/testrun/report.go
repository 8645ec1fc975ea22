package main

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

// excused are the skips that a strict run allows. They match "<package> <test>: <reason>", or a script's reason.
var excused = regexp.MustCompile(strings.Join([]string{
	// No tests: measurements, pictures, child processes.
	`: needs -args -report FILE$`,
	`UPDATE_SCREENSHOT is not set`,
	`/ledger TestKillChild:`,
	// Cases of the engines' common tests that do not apply to an unpatched client.
	`/engine Test\S*: .*docs/engines.md has the difference: `,
	// Upstream has switched it off.
	`go-ethereum/trie TestUpdateVariableKeys:`,
	// Nothing that can be installed helps.
	`^the release \S+ is not in this clone`,
	`: DEVNET_PREVIOUS names no program`, // follows from that
	`^this machine allows no namespaces`,
	`TestStored/\S+: the archive is too new`,
}, "|"))

const (
	nameWidth = 38
	row       = "%6s  %-38s %6s %6s  %s\n"
)

// short leaves the module out of the names of tests.
var short = strings.NewReplacer("github.com/op-shared-sequencer/op-shared-sequencer/", "").Replace

func minutes(d time.Duration) string {
	return fmt.Sprintf("%d:%02d", d/time.Minute, d%time.Minute/time.Second)
}

// print explains a failure at once: the run may be cut off before its end.
func (r result) print(w io.Writer, at time.Duration) {
	verdict := "ok"
	switch {
	case r.err != nil:
		verdict = strings.TrimSpace(fmt.Sprintf("FAILED: %v\n%s", r.err, r.excerpt()))
	case len(r.skipped) > 0:
		verdict = fmt.Sprintf("%d skipped", len(r.skipped))
	}
	fmt.Fprintf(w, row, minutes(at), r.stage, minutes(r.took), minutes(r.cpu), verdict)
}

// cause names the tests that failed, or else repeats the end of the output: a CI service may show only the end of a run.
func (r result) cause() []string {
	if len(r.failed) > 0 {
		return r.failed
	}
	const last = 6
	lines := strings.FieldsFunc(r.excerpt(), func(c rune) bool { return c == '\n' })
	return lines[max(0, len(lines)-last):]
}

// summarize lists what was skipped and what failed. A test of want that no stage has reached is a failure.
func summarize(w io.Writer, results []result, want []test, strict bool) error {
	var skipped, failed []string
	seen := map[string]bool{}
	for _, r := range results {
		for _, id := range r.ran {
			seen[id] = true
		}
		if r.err != nil {
			what := strings.TrimSpace(fmt.Sprintf("%s: %v  %s", r.stage, r.err, r.log))
			failed = append(failed, strings.Join(append([]string{what}, r.cause()...), "\n    "))
			want = nil // it may have ended before many of its tests
		}
	}
	for _, r := range results {
		for _, s := range r.skipped {
			text := s.reason
			if s.test != "" {
				if seen[s.test] { // another stage has run it
					continue
				}
				seen[s.test] = true
				text = s.test + ": " + text
			}
			skipped = append(skipped, r.stage+": "+text)
			if strict && !excused.MatchString(text) {
				failed = append(failed, fmt.Sprintf("%s: %s: it has to run, or be excused in ops/testrun/report.go", r.stage, text))
			}
		}
	}
	for _, t := range want {
		if !seen[testID(t.pkg, t.name)] {
			failed = append(failed, fmt.Sprintf("%s %s: no stage of ops/testrun/stages.go has run it", t.dir, t.name))
		}
	}
	printList(w, "Skipped", skipped)
	printList(w, "Failed", failed)
	if len(failed) > 0 {
		return fmt.Errorf("%d failed; `make test ONLY=<stage>` runs one stage", len(failed))
	}
	return nil
}

func printList(w io.Writer, title string, items []string) {
	fmt.Fprintf(w, "\n%s: %d\n", title, len(items))
	for _, item := range items {
		fmt.Fprintln(w, " ", short(item))
	}
}
