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

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// counting returns the address of a proxy for an op-geth's Engine API, which counts the calls of some methods.
func counting(t *testing.T, address string, calls map[string]*atomic.Int64) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(address, "ws://")})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || r.Method != http.MethodPost {
			http.Error(w, "no WebSocket", http.StatusBadRequest)
			return
		}
		for method, count := range calls {
			count.Add(int64(bytes.Count(body, []byte(`"`+method+`"`))))
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestAFollowersSketch sends remote writes to a follower's gateway. Its sketches reach the leaders, which include no carrier alone.
//
// Stage: all
func TestAFollowersSketch(t *testing.T) {
	var atOnce, alone atomic.Int64
	calls := map[string]*atomic.Int64{"engine_sessionIncludeAll": &atOnce, "engine_sessionInclude": &alone}
	s := start(t, processes(t), func(c *devnet.Config) {
		tuned := c.Sequencer
		c.Operators, c.Followers, c.NoBatcher = 2, 1, true
		c.Sequencer = func(node *config.SharedSequencer) {
			if tuned != nil {
				tuned(node)
			}
			if at, ok := node.Engines[chainB]; ok {
				at.URL = counting(t, at.URL, calls)
				node.Engines[chainB] = at
			}
		}
	})
	w := s.tallyWallet().at(s.Followers()[0])
	nonce := w.settled()
	// The first sketch may be stale, as the follower may not have the setup's blocks yet.
	s.until("a write that a leader includes without a search", func(context.Context) (bool, error) {
		batches, singles := atOnce.Load(), alone.Load()
		w.succeed(w.send(nonce, 1, w.add()))
		nonce++
		return atOnce.Load() > batches && alone.Load() == singles, nil
	})
	s.sameChains()
}
