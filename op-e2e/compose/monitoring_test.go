package compose

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/ops/prometheus/prometheustest"
)

// The profile's Prometheus starts with the files it is given, has all rules, and scrapes
// services that there are, at the ports that they serve metrics at.
//
// Stage: all
func TestMonitoring(t *testing.T) {
	t.Parallel()
	l := testLayout(2, 2)
	var err error
	l.Monitoring, err = filepath.Abs(filepath.Join("..", "..", "ops"))
	require.NoError(t, err)
	dir := t.TempDir()
	services := composed(t, l, dir).Services

	// Every service that serves metrics is here, under its name and port.
	targets := map[string]string{}
	for name, s := range services {
		if len(s.Profiles) > 0 {
			continue
		}
		metrics := "/metrics"
		if strings.HasSuffix(s.Image, "/op-geth:${TAG}") {
			metrics = "/debug/metrics/prometheus"
		}
		args := s.Command
		if port := s.Environment["GETH_METRICS_PORT"]; port != "" {
			args = append(args, "--metrics.port="+port)
		}
		if s.Environment["OP_SUPERNODE_METRICS_ENABLED"] == "true" {
			args = append(args, "--metrics.port="+cmp.Or(s.Environment["OP_SUPERNODE_METRICS_PORT"], "7300"))
		}
		for _, arg := range args {
			port, ok := strings.CutPrefix(arg, "--metrics.port=")
			if !ok {
				continue
			}
			require.Contains(t, s.Networks, netRPC, name)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != metrics {
					http.NotFound(w, r)
					return
				}
				fmt.Fprintln(w, "served 1")
			}))
			t.Cleanup(server.Close)
			targets[name+":"+port] = server.Listener.Addr().String()
		}
	}
	require.Len(t, targets, 2+2*2+2+1, "op-nodes, op-geths, batchers, the proposer")

	// What the container has under /etc/prometheus is on this machine where its volumes are.
	const home = "/etc/prometheus/"
	files, config := map[string]string{}, ""
	for _, v := range services[prometheusService].Volumes {
		parts := strings.Split(v, ":")
		host, inside := filepath.Join(dir, parts[0]), parts[1]
		if inside == home+"prometheus.yml" { // where the image looks for it
			config = host
		}
		if entries, err := os.ReadDir(host); err == nil {
			for _, e := range entries {
				files[strings.TrimPrefix(path.Join(inside, e.Name()), home)] = filepath.Join(host, e.Name())
			}
		}
	}
	data, err := os.ReadFile(config)
	require.NoError(t, err)
	server := prometheustest.Start(t, prometheustest.Relocate(t, data, targets, files))
	up, err := server.Targets(t.Context())
	require.NoError(t, err)
	require.Len(t, up.Active, len(targets))
}
