package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// excused are the skips that a strict run allows. They match "<package> <test>: <reason>", or a script's reason.
var excused = regexp.MustCompile(strings.Join([]string{
	// No tests: measurements and pictures.
	`/op-e2e/bench Test\w+Report: needs -args -report FILE$`,
	`UPDATE_SCREENSHOT is not set`,
	// An overloaded machine gives no evidence of liveness. The rules of safety are judged all the same.
	`TestChaos\w+/\S+: .*the machine was overloaded`,
	`TestChaos\w+/all_faults_are_injected: `,
	// Upstream has switched them off, or they are no tests.
	`go-ethereum/(trie TestUpdateVariableKeys|eth/catalyst TestOnDemandSpam|core/vm TestWriteExpectedValues):`,
	`optimism/op-node/flags Test(HasEnvVar|EnvVarFormat)/\S+: Skipping flag`,
	`optimism/op-node/rollup/derive TestBatchStages/\S+: only applicable to span batches`,
	`optimism/op-batcher/batcher Fuzz\w+/seed#0: Max channel duration`,
	`optimism/op-deployer/pkg/deployer/artifacts TestLocalBundleHelperProcess:`,
	// Nothing that can be installed helps.
	`^the release \S+ is not in this clone`,
	`: DEVNET_PREVIOUS names no program`, // follows from that
	`^this machine allows no namespaces`,
	`TestStored/\S+: the archive is too new`,
}, "|"))

const (
	nameWidth = 38
	row       = "%6s %6s  %-38s %6s %6s  %s\n"
)

// brief leaves the module out of the names of tests.
var brief = strings.NewReplacer("github.com/op-shared-sequencer/op-shared-sequencer/", "").Replace

func minutes(d time.Duration) string {
	return fmt.Sprintf("%d:%02d", d/time.Minute, d%time.Minute/time.Second)
}

func printHead(w io.Writer) { fmt.Fprintf(w, row, "start", "end", "stage", "took", "CPU", "") }

func (r result) end() time.Duration { return r.start + r.took }

// printRow prints nothing for a stage that was left before it began.
func (r result) printRow(w io.Writer) {
	verdict := "ok"
	switch {
	case r.left && r.log == "":
		return
	case r.left:
		verdict = "stopped"
	case r.err != nil:
		verdict = fmt.Sprint("FAILED: ", r.err)
	case slices.ContainsFunc(r.skipped, func(s skip) bool { return s.reason != takesLong }):
		verdict = "ok, with skips"
	}
	fmt.Fprintf(w, row, minutes(r.start), minutes(r.end()), r.stage, minutes(r.took), minutes(r.cpu), verdict)
}

// print explains a failure at once: the run may be cut off before its end.
func (r result) print(w io.Writer) {
	r.printRow(w)
	if excerpt := strings.TrimSpace(r.excerpt()); r.err != nil && excerpt != "" {
		fmt.Fprintln(w, excerpt)
	}
}

// printTable shows where the time of a run went: its stages in the order of their starts, and the sums.
func printTable(w io.Writer, results []result) {
	fmt.Fprintln(w)
	printHead(w)
	var required, whole, cpu time.Duration
	for _, r := range slices.SortedStableFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(a.start, b.start) }) {
		r.printRow(w)
		whole = max(whole, r.end())
		cpu += r.cpu
		if !r.further {
			required = max(required, r.end())
		}
	}
	fmt.Fprintf(w, "The run took %s, and %s of CPU time. Its required stages ended at %s.\n", minutes(whole), minutes(cpu), minutes(required))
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

// takesLong is the reason that testflags.Long gives.
const takesLong = "takes long"

// expectation is what a run has to do, besides passing its stages.
type expectation struct {
	tests  []test // some stage has to reach each
	long   bool   // also those that take long
	strict bool   // no skip without an excuse
}

// without is what remains to be expected when a stage was left. A further stage excuses no required test.
func (e expectation) without(left result) expectation {
	e.long = false
	e.tests = slices.DeleteFunc(slices.Clone(e.tests), func(t test) bool { return t.tier().further() || !left.further })
	return e
}

// summarize lists what was left, what was skipped and what failed.
func summarize(w io.Writer, results []result, want expectation) error {
	var left, skipped, failed []string
	long := map[string]bool{}
	seen := map[string]bool{}
	for _, r := range results {
		for _, id := range r.ran {
			seen[id] = true
		}
		if r.err != nil {
			what := strings.TrimSpace(fmt.Sprintf("%s: %v  %s", r.stage, r.err, r.log))
			failed = append(failed, strings.Join(append([]string{what}, r.cause()...), "\n    "))
			want.tests = nil // it may have ended before many of its tests
		}
		if r.left {
			left = append(left, r.stage)
			want = want.without(r)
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
				if s.reason == takesLong && !want.long {
					long[s.test] = true
					continue
				}
				text = s.test + ": " + text
			}
			skipped = append(skipped, r.stage+": "+text)
			if want.strict && !excused.MatchString(text) {
				failed = append(failed, fmt.Sprintf("%s: %s: it has to run, or be excused in ops/testrun/report.go", r.stage, text))
			}
		}
	}
	for _, t := range want.tests {
		if !seen[testID(t.pkg, t.name)] {
			failed = append(failed, fmt.Sprintf("%s %s: no stage of ops/testrun/stages.go has run it", t.dir, t.name))
		}
	}
	if len(long) > 0 {
		fmt.Fprintf(w, "\n%d long tests belong to the stage unit/long of `make test-all`.\n", len(long))
	}
	if len(left) > 0 {
		printList(w, "Left unfinished", left)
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
		fmt.Fprintln(w, " ", brief(item))
	}
}
