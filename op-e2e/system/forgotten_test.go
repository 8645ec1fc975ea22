package system

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// asRelease3 returns the address of a proxy for an op-geth's Engine API. While old is set, it lacks the methods that v0.1.3 lacks.
func asRelease3(t *testing.T, address string, old *atomic.Bool) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(address, "ws://")})
	hide := strings.NewReplacer("engine_sessionProtocol", "engine_none", "engine_sessionReplay", "engine_none")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || r.Method != http.MethodPost {
			http.Error(w, "no WebSocket", http.StatusBadRequest)
			return
		}
		if old.Load() {
			body = []byte(hide.Replace(string(body)))
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestForgottenOpGeth has an operator upgrade all but one op-geth. The set names it, and activates version 4 only once it is replaced.
//
// Stage: all
func TestForgottenOpGeth(t *testing.T) {
	var old atomic.Bool
	old.Store(true)
	s := start(t, processes(t), func(c *devnet.Config) {
		c.Operators, c.Protocol, c.NoBatcher = 2, protocol.V3, true
		c.EnginesOf = map[int]devnet.EngineMode{0: devnet.Embedded}
		c.Sequencer = func(node *config.SharedSequencer) {
			if at, ok := node.Engines[chainB]; ok {
				at.URL = asRelease3(t, at.URL, &old)
				node.Engines[chainB] = at
			}
		}
	})
	upgraded, forgetful := s.Operator(0), s.Operator(1)
	shows := func(o *devnet.Operator, text string) {
		s.until("status to say: "+text, func(context.Context) (bool, error) {
			out, _ := s.cli("", "status", "--rpc", o.SharedSequencerURL(), "--node-rpc", "")
			return strings.Contains(out, text), nil
		})
	}
	const runs = "devnet with op-geth v0.1.3 on chain 902 (up to version 3)"
	const tooOld = "this node's client of chain 902 is op-geth v0.1.3, which is too old for protocol version 4"
	shows(upgraded, runs+": operator-1")

	raise := s.proposeParams("version=4")
	shows(forgetful, tooOld)
	approveAt := func(o *devnet.Operator) (string, int) {
		var said bytes.Buffer
		args := []string{"op-shared-sequencer", "operators", "approve", "--rpc", o.SharedSequencerURL(), "--key-file", s.keyFile(1), raise}
		code := commands.Run(s.ctx, args, commands.Env{Out: io.Discard, Err: &said, Getenv: func(string) string { return "" }, Now: time.Now})
		return said.String(), code
	}
	said, code := approveAt(forgetful)
	require.Equal(t, commands.ExitFailed, code)
	require.Contains(t, said, tooOld)

	// An approval that goes through another node is taken, and the leaders still wait.
	said, code = approveAt(upgraded)
	require.Equal(t, commands.ExitOK, code)
	require.Contains(t, said, "operator operator-1 is not ready for protocol version 4: it runs "+runs)
	s.awaitSlots(6)
	s.awaitParams("version", "3")
	shows(upgraded, "not upgraded, or not connected: operator-1")

	old.Store(false)
	s.awaitParams("version", "4")

	old.Store(true)
	shows(upgraded, "operator operator-1 runs "+runs+", and the set is at version 4")
	shows(forgetful, tooOld)
}
