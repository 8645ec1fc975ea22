// Package prometheustest runs the real Prometheus on the project's configurations, in tests.
package prometheustest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	"github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// patience is many times what Prometheus takes to start, to scrape and to evaluate.
const patience = 2 * time.Minute

// binary is that in PATH, or what ops/scripts/tools.sh has unpacked to bin/.
func binary(t testing.TB) string {
	t.Helper()
	if path, err := exec.LookPath("prometheus"); err == nil {
		return path
	}
	for at, err := filepath.Abs("."); err == nil && at != filepath.Dir(at); at = filepath.Dir(at) {
		if path, err := exec.LookPath(filepath.Join(at, "bin", "prometheus")); err == nil {
			return path
		}
	}
	t.Skip("there is no prometheus: `make test-alerts` unpacks Debian's, or apt-get install prometheus")
	return ""
}

// Relocate tells a configuration where its targets and files are on this machine, and changes
// nothing else. What is named there and not in the maps does not exist: the test fails.
func Relocate(t testing.TB, config []byte, targets, files map[string]string) []byte {
	t.Helper()
	var c map[string]any
	require.NoError(t, yaml.Unmarshal(config, &c))
	relocate := func(what string, names any, to map[string]string) {
		list, _ := names.([]any)
		require.NotEmpty(t, list, what)
		for i, name := range list {
			require.Contains(t, to, name, "%s %s does not exist", what, name)
			list[i] = to[name.(string)]
		}
	}
	relocate("rule file", c["rule_files"], files)
	for _, list := range targetLists(c) {
		relocate("target", list, targets)
	}
	out, err := yaml.Marshal(c)
	require.NoError(t, err)
	return out
}

// targetLists are the lists of targets in a configuration.
func targetLists(c map[string]any) [][]any {
	var out [][]any
	jobs, _ := c["scrape_configs"].([]any)
	for _, job := range jobs {
		for _, group := range job.(map[string]any)["static_configs"].([]any) {
			list, _ := group.(map[string]any)["targets"].([]any)
			out = append(out, list)
		}
	}
	return out
}

// listening is where Prometheus says which free port it took.
var listening = regexp.MustCompile(`msg="Listening on" address=(\S+)`)

// Start runs Prometheus with a configuration until the test ends, and returns when it has
// scraped all targets and evaluated all rules, without a fault. The test is skipped where there
// is no Prometheus.
func Start(t testing.TB, config []byte) v1.API {
	t.Helper()
	bin, dir := binary(t), t.TempDir()
	file := filepath.Join(dir, "prometheus.yml")
	require.NoError(t, os.WriteFile(file, config, 0o600))
	var c map[string]any
	require.NoError(t, yaml.Unmarshal(config, &c))
	targets := len(slices.Concat(targetLists(c)...))
	require.NotZero(t, targets)

	var log output
	cmd := exec.Command(bin, "--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", "127.0.0.1:0")
	cmd.Stdout, cmd.Stderr = &log, &log
	require.NoError(t, cmd.Start())
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
		if t.Failed() {
			t.Logf("Prometheus: %s", log.String())
		}
	})

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var server v1.API
	for why := "it does not listen"; why != ""; {
		select {
		case <-ended:
			require.Fail(t, "Prometheus has ended at its start")
		case <-ctx.Done():
			require.Fail(t, "Prometheus is not well", why)
		case <-time.After(100 * time.Millisecond):
		}
		if server != nil {
			why = fault(ctx, t, server, targets)
		} else if m := listening.FindStringSubmatch(log.String()); m != nil {
			client, err := api.NewClient(api.Config{Address: "http://" + m[1]})
			require.NoError(t, err)
			server = v1.NewAPI(client)
		}
	}
	return server
}

// fault names the first target that is not up, or rule that is not evaluated yet.
func fault(ctx context.Context, t testing.TB, server v1.API, want int) string {
	t.Helper()
	targets, err := server.Targets(ctx)
	if err != nil {
		return err.Error()
	}
	if len(targets.Active) != want {
		return fmt.Sprintf("it has %d of %d targets", len(targets.Active), want)
	}
	for _, target := range targets.Active {
		if target.Health != v1.HealthGood {
			return "target " + target.ScrapeURL + ": " + string(target.Health) + " " + target.LastError
		}
	}
	rules, err := server.Rules(ctx, nil)
	if err != nil {
		return err.Error()
	}
	if len(rules.Groups) == 0 {
		return "it has no rules yet"
	}
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			r, ok := rule.(v1.AlertingRule)
			require.True(t, ok, "%T", rule)
			if r.Health != v1.RuleHealthGood {
				return "rule " + r.Name + ": " + string(r.Health) + " " + r.LastError
			}
		}
	}
	return ""
}

// output is what a process has written, also while it writes.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}
