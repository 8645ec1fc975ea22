package commands

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/remote"
)

// A server answers with a text that would clear the screen and write to the clipboard.
func TestServersCannotSteerTheTerminal(t *testing.T) {
	const text = "\x1b[2J\x1b]52;c;cm0=\a\u009b1A\rall is well"
	hash := "0x" + strings.Repeat("11", 32)
	results := map[string]any{
		"sharedseq_status":         client.Status{Chains: []client.ChainStatus{{ChainID: 901, Reason: text, Notes: []string{text}}}, Unchecked: []string{text}},
		"sharedseq_leaderSchedule": []client.Turn{},
		"sharedseq_bundleStatus":   client.BundleStatus{State: client.Failed, Failure: &client.Failure{Reason: text}},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		_ = json.NewDecoder(r.Body).Decode(&call)
		answer := map[string]any{"jsonrpc": "2.0", "id": call.ID, "error": map[string]any{"code": client.CodeUnavailable, "message": text}}
		if result, ok := results[call.Method]; ok {
			answer = map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": result}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer server.Close()
	t.Setenv("OP_SHARED_SEQUENCER_RPC", server.URL)

	for _, args := range [][]string{{"status", "--node-rpc", ""}, {"status", "--json", "--node-rpc", ""}, {"bundle", "status", hash}, {"trace", hash}} {
		var small strings.Builder
		remote.Run(t.Context(), append([]string{"sharedseq"}, args...), Env{Out: &small, Err: &small, Getenv: func(string) string { return "" }, Now: time.Now})
		large := run(t, args...)
		for _, printed := range []string{small.String(), large.out + large.err} {
			require.Contains(t, printed, "all is well", args)
			require.False(t, strings.ContainsAny(printed, "\x1b\a\r\u009b"), "%v: %q", args, printed)
		}
	}
}
