package system

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// guideStep is a block of commands in docs/adopting.md: the first, second, … under its heading.
type guideStep struct {
	heading string
	index   int
}

const keepClient = "With the client that the chain has"

var (
	stepReadMessages   = guideStep{"Reading the messages", 0}
	stepReadHistory    = guideStep{keepClient, 0}
	stepCheckConfig    = guideStep{keepClient, 1}
	stepStopOld        = guideStep{keepClient, 2}
	stepStart          = guideStep{keepClient, 3}
	stepStatus         = guideStep{keepClient, 4}
	stepConnect        = guideStep{"Connect the fault-proof programs", 0}
	stepStopOurs       = guideStep{"Roll back", 0}
	stepHandBack       = guideStep{"Roll back", 1}
	stepCompare        = guideStep{"Roll back", 2}
	stepResume         = guideStep{"Roll back", 3}
	stepFallBack       = guideStep{"Fall back to upstream's sequencer", 0}
	stepCheckContracts = guideStep{"Share the contracts on L1", 0}
	stepPrintMigration = guideStep{"Share the contracts on L1", 1}
	stepLagoon         = guideStep{"Cross Lagoon", 1}
	stepLeaveSet       = guideStep{"Back to one operator", 0}
)

// The guide of the last release made a set with these commands, which have to keep working.
var (
	stepReplica       = guideStep{"released", 0}
	stepFollowerReads = guideStep{"released", 1}
	stepStopFirst     = guideStep{"released", 2}
	stepMoveLedger    = guideStep{"released", 3}
	stepJoinSet       = guideStep{"released", 4}

	releasedSteps = map[guideStep]string{
		stepReplica:       "op-node $FLAGS --shared-sequencer.enabled=false &",
		stepFollowerReads: "op-node $FLAGS read-safe-heads --from 901=$FIRST/901 --from 902=$FIRST/902",
		stepStopFirst:     "for chain in 901 902; do op-shared-sequencer admin --node-rpc $FIRST $chain admin_stopSequencer; done",
		stepMoveLedger:    "mv $DATA_DIR/shared-sequencer/ledger $DATA_DIR/solo-ledger",
		stepJoinSet:       "op-node $FLAGS --shared-sequencer.rotation cometbft $SET_FLAGS &",
	}
)

func readGuide(t *testing.T) map[guideStep]string {
	page, err := os.ReadFile(filepath.Join(systemtest.Root(t), "docs", "adopting.md"))
	require.NoError(t, err)
	steps := map[guideStep]string{}
	var at guideStep
	for _, m := range regexp.MustCompile("(?m)^#+ (.*)$|```sh\n((?s:.*?))```").FindAllStringSubmatch(string(page), -1) {
		if m[1] != "" {
			at = guideStep{heading: m[1]}
			continue
		}
		steps[at] = m[2]
		at.index++
	}
	tested := map[guideStep]bool{{"Rehearse it", 0}: true}
	for _, step := range append(rehearsed(t), stepResume, stepFallBack, stepLagoon, stepLeaveSet) {
		tested[step] = true
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(tested)), slices.Collect(maps.Keys(steps)), "a test runs each block of the guide")
	maps.Copy(steps, releasedSteps)
	return steps
}

// rehearsed are the blocks that the rehearsal runs.
func rehearsed(t *testing.T) (steps []guideStep) {
	script, err := os.ReadFile(filepath.Join(systemtest.Root(t), "ops", "scripts", "rehearsal.sh"))
	require.NoError(t, err)
	for _, m := range regexp.MustCompile(`'([A-Z][^':]*):(\d)'`).FindAllStringSubmatch(string(script), -1) {
		steps = append(steps, guideStep{m[1], int(m[2][0] - '0')})
	}
	return steps
}

// example returns the block of commands in another page of the manual that begins with some words.
func (w *workplace) example(page, beginning string) string {
	text, err := os.ReadFile(filepath.Join(systemtest.Root(w.t), "docs", page))
	require.NoError(w.t, err)
	block := regexp.MustCompile("```sh\n *(" + regexp.QuoteMeta(beginning) + "(?s:.*?))```").FindSubmatch(text)
	require.NotNil(w.t, block, "%s has no example with %s", page, beginning)
	return string(block[1])
}

// guideShell leaves services to the test, and stands in for `cast rpc -r <URL> <method>`.
const guideShell = `set -eu
service() { echo "$*" >>services; }
cast() {
  [ "$1 $2" = "rpc -r" ]
  node -e 'const [, url, method] = process.argv
    fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ jsonrpc: "2.0", id: 1, method }) })
      .then((r) => r.json()).then((r) => { console.log(r.result ?? r.error); process.exit(r.error ? 1 : 0) })' "$3" "$4"
}
: >services
`

// shellVars are the guide's variables.
type shellVars map[string]string

func (v shellVars) with(name, value string) shellVars {
	v = maps.Clone(v)
	v[name] = value
	return v
}

// workplace is a directory in which somebody follows the guide. Each service logs to a file there, which stays if the test fails.
type workplace struct {
	t        *testing.T
	ctx      context.Context
	fail     context.CancelCauseFunc
	dir      string
	steps    map[guideStep]string
	services map[string]*runningService
}

type runningService struct {
	*devnet.Child
	stopped atomic.Bool
}

// newWorkplace puts programs on the path. Upstream's have their plain names, unless we have one of that name.
func newWorkplace(t *testing.T, programs ...string) *workplace {
	dir, err := os.MkdirTemp("", t.Name()) //nolint:usetesting // it may outlive the test
	require.NoError(t, err)
	w := &workplace{t: t, dir: dir, steps: readGuide(t), services: map[string]*runningService{}}
	t.Cleanup(func() {
		if !t.Failed() {
			os.RemoveAll(dir)
			return
		}
		logs := filepath.Join(systemtest.Dir(t), t.Name())
		t.Log("logs of all services:", logs, errors.Join(os.RemoveAll(logs), os.CopyFS(logs, os.DirFS(w.path("logs"))), os.RemoveAll(dir)))
	})
	require.NoError(t, errors.Join(os.Mkdir(w.path("bin"), 0o755), os.Mkdir(w.path("logs"), 0o755)))
	for _, program := range programs {
		name := strings.TrimPrefix(program, "stock-")
		if name == "op-node" || name == "op-geth" {
			name = program
		}
		require.NoError(t, os.Symlink(systemtest.Program(t, program), w.path("bin", name)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), pace.Of(systemtest.Patience*19/10))
	t.Cleanup(cancel)
	w.ctx, w.fail = context.WithCancelCause(ctx)
	return w
}

func (w *workplace) path(names ...string) string {
	return filepath.Join(w.dir, filepath.Join(names...))
}

func (w *workplace) read(names ...string) string {
	data, err := os.ReadFile(w.path(names...))
	require.NoError(w.t, err)
	return string(data)
}

func (w *workplace) write(name, text string) {
	require.NoError(w.t, os.WriteFile(w.path(name), []byte(text), 0o600))
}

func (w *workplace) say(what string) {
	w.t.Helper()
	w.t.Log(time.Now().Format(time.TimeOnly), what)
}

func (w *workplace) command(ctx context.Context, script string, vars shellVars) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.WaitDelay = w.dir, time.Second
	cmd.Env = append(os.Environ(), "PATH="+w.path("bin")+":"+os.Getenv("PATH"))
	for name, value := range vars {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd
}

func (w *workplace) try(script string, vars shellVars) (string, error) {
	script = regexp.MustCompile(`(?m)^(.*) &$`).ReplaceAllString(script, "service $1")
	out, err := w.command(w.ctx, guideShell+script, vars).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, errors.Join(err, context.Cause(w.ctx)), out)
	}
	return string(out), err
}

func (w *workplace) run(script string, vars shellVars) string {
	w.t.Helper()
	out, err := w.try(script, vars)
	require.NoError(w.t, err)
	return out
}

// follow takes a step, and returns its output.
func (w *workplace) follow(step guideStep, vars shellVars) string {
	w.t.Helper()
	return w.run(w.steps[step], vars)
}

// refused returns the output of a step that has to fail.
func (w *workplace) refused(step guideStep, vars shellVars) string {
	w.t.Helper()
	out, err := w.try(w.steps[step], vars)
	require.ErrorContains(w.t, err, "exit status 1", out)
	return out
}

// servicesOf returns the command lines that a step starts, by program.
func (w *workplace) servicesOf(step guideStep, vars shellVars) map[string]string {
	w.t.Helper()
	require.Empty(w.t, w.follow(step, vars))
	lines := map[string]string{}
	for line := range strings.Lines(w.read("services")) {
		lines[strings.Fields(line)[0]] = strings.TrimSpace(line)
	}
	return lines
}

// start replaces the service of a name. The test fails if it ends by itself.
func (w *workplace) start(name, line string) {
	w.t.Helper()
	w.stop(name)
	child, err := devnet.StartCommand(name, w.command(context.Background(), fmt.Sprintf("exec %s >>logs/%s 2>&1", line, name), nil), func(string) {})
	require.NoError(w.t, err)
	w.t.Cleanup(child.Kill)
	s := &runningService{Child: child}
	w.services[name] = s
	go func() {
		if <-s.Done(); !s.stopped.Load() {
			text, _ := os.ReadFile(w.path("logs", name))
			w.fail(fmt.Errorf("%s ended by itself: %s", name, text[max(0, len(text)-1000):]))
		}
	}()
}

func (w *workplace) stop(names ...string) {
	w.end(names, func(c *devnet.Child) { c.Stop(w.ctx) })
}

func (w *workplace) kill(names ...string) { w.end(names, (*devnet.Child).Kill) }

func (w *workplace) end(names []string, how func(*devnet.Child)) {
	for _, name := range names {
		if s := w.services[name]; s != nil {
			s.stopped.Store(true)
			how(s.Child)
			delete(w.services, name)
		}
	}
}

// until waits for a condition. An error only says why it does not hold yet.
func (w *workplace) until(what string, holds func() (bool, error)) {
	w.t.Helper()
	hung := time.After(pace.Of(systemtest.Patience / 2))
	for {
		ok, err := holds()
		if ok && err == nil {
			return
		}
		select {
		case <-hung:
			w.t.Fatalf("waiting for %s: %v", what, err)
		case <-w.ctx.Done():
			w.t.Fatalf("waiting for %s: %v: %v", what, context.Cause(w.ctx), err)
		case <-time.After(500 * time.Millisecond):
		}
	}
}
