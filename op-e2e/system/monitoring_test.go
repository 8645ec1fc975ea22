package system

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/ops/prometheus/prometheustest"
)

// documentedMetrics is where ops/prometheus/prometheus.yaml finds the op-node of the manual.
const documentedMetrics = "127.0.0.1:7300"

// TestMonitoring: Prometheus with the project's configuration scrapes an op-node and has nothing to
// alert about, and the dashboard's queries are answered.
//
// Stage: all
func TestMonitoring(t *testing.T) {
	s := start(t, func(c *devnet.Config) { c.Ports.Metrics = freePort(t) })
	s.awaitPresent()
	lockstep(s, 5, 20)
	dir := filepath.Join(systemtest.Root(t), "ops", "prometheus")
	config, err := os.ReadFile(filepath.Join(dir, "prometheus.yaml"))
	require.NoError(t, err)
	at := strings.TrimSuffix(strings.TrimPrefix(s.Endpoints().Metrics, "http://"), "/metrics")
	server := prometheustest.Start(t, prometheustest.Relocate(t, config,
		map[string]string{documentedMetrics: at}, map[string]string{"alerts.yaml": filepath.Join(dir, "alerts.yaml")}))

	data, err := os.ReadFile(filepath.Join(systemtest.Root(t), "ops", "grafana", "dashboards", "shared-sequencer.json"))
	require.NoError(t, err)
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal(data, &dashboard))
	variables := strings.NewReplacer("$instance", ".*", "$__rate_interval", "30s")
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			_, warnings, _, err := server.Query(s.ctx, variables.Replace(target.Expr), time.Now())
			require.NoError(t, err, "%s: %s", p.Title, target.Expr)
			require.Empty(t, warnings, "%s: %s", p.Title, target.Expr)
		}
	}
	alerts, err := server.Alerts(s.ctx)
	require.NoError(t, err)
	for _, a := range alerts.Alerts {
		require.NotEqual(t, v1.AlertStateFiring, a.State, "%v", a)
	}
}

func countsIntents(s *scenario) {
	text := s.fetchPage(s.Endpoints().Metrics)
	require.Regexp(s.t, `sync_executions_total{kind="intent"} [1-9]`, text)
	require.Regexp(s.t, `sync_attempts_total{kind="intent",outcome="executed"} [1-9]`, text)
}

// fetchPage returns the body, whatever the status is.
func (s *scenario) fetchPage(url string) string {
	answer, err := http.Get(url)
	require.NoError(s.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(s.t, err)
	return string(body)
}
