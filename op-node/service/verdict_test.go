package service

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	opmetrics "github.com/ethereum-optimism/optimism/op-service/metrics"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
)

// bodyOf posts a request, or gets the page if it is empty.
func bodyOf(t *testing.T, url, request string) string {
	method := http.MethodPost
	if request == "" {
		method = http.MethodGet
	}
	sent, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(request))
	require.NoError(t, err)
	sent.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(sent)
	require.NoError(t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return string(body)
}

// No chain of this node is ready, and a false root could win. All callers are local, as they are behind a proxy.
func TestWhoHearsWhatIsWrong(t *testing.T) {
	const secret, onL1 = "a false root could win", "they do not share one lockbox"
	cfg, engines := realConfig(t)
	cfg.Access.JWT = &[32]byte{7}
	cfg.SharedSequencer.Status = config.RPC{ListenAddr: "127.0.0.1"}
	cfg.Host.MetricsConfig = opmetrics.CLIConfig{Enabled: true, ListenAddr: "127.0.0.1", ListenPort: freePort(t)}
	s := running(t, cfg, Options{Engines: engines})
	defer stop(t, s)
	defer http.DefaultClient.CloseIdleConnections()
	found := []readiness.Finding{{Kind: readiness.Contracts, Text: onL1}}
	for _, kind := range []readiness.Kind{readiness.History, readiness.Anchor, readiness.Sets, readiness.Clients} {
		found = append(found, readiness.Finding{Kind: kind, Text: secret})
	}
	s.proofs.latest.Note(found, time.Now())

	public := bodyOf(t, s.SharedSequencerURL(), `{"jsonrpc":"2.0","id":1,"method":"sharedseq_status"}`)
	require.Contains(t, public, onL1)
	require.NotRegexp(t, secret+`|"(history|anchor|sets|clients)"`, public)
	require.Contains(t, public, `"unready":`)

	var page string
	wait.Until(t, func() bool {
		page = bodyOf(t, s.StatusPageURL()+"/api/snapshot", "")
		return strings.Contains(page, onL1)
	})
	require.Regexp(t, `"problems":\[.*chain 901 is not sequenced`, page)
	require.NotContains(t, page, secret)
	require.Contains(t, httpGet(t, cfg), "op_shared_sequencer_healthy 0\n")

	operator, err := client.Dial(t.Context(), s.SharedSequencerURL())
	require.NoError(t, err)
	defer operator.Close()
	// Without L1 the chains' routes would hold each call for a minute.
	rollup, err := url.Parse(s.NodeURL())
	require.NoError(t, err)
	routes := http.NewServeMux()
	routes.Handle("/sharedseq", httputil.NewSingleHostReverseProxy(rollup))
	node := httptest.NewServer(routes)
	defer node.Close()
	taker := overview.Taker{Sequencer: operator, Node: overview.NewRPC(node.URL, pace.Hung()), Now: time.Now}
	o, err := taker.Take(t.Context())
	require.NoError(t, err)
	require.Contains(t, o.Line(), secret, "the operator needs no token")
	require.NotContains(t, strings.Join(o.Unchecked, "\n"), "only its operator")
}
