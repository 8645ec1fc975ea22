package stock

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

func serve(t *testing.T, h http.Handler) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func testConfig(auth, public string) Config {
	return Config{Rollup: enginetest.NewChain(901, 1).Rollup, Auth: auth, Public: public, Log: log.NewLogger(log.DiscardHandler())}
}

func html(status int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, "<html>Welcome to nginx</html>")
	})
}

func TestExamine(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(auth, public enginetest.Answers)
		public http.Handler
		needed string // all that is needed and missing
		also   string // the first other lack
	}{
		"everything": {},
		"no pool": {
			change: func(_, public enginetest.Answers) { delete(public, "txpool_content") },
			needed: "op-node cannot read its transaction pool: txpool_content: Method not found: expected txpool in the client's --http.api and --ws.api",
		},
		"conditional transactions": {
			change: func(_, public enginetest.Answers) {
				public["eth_sendRawTransactionConditional"] = `{"code":-32602,"message":"Invalid params"}`
			},
			needed: "op-node would include transactions whose conditions have failed: the client serves eth_sendRawTransactionConditional, and does not tell the conditions: " +
				"expected it without --rollup.enable-tx-conditional (op-reth) or --rollup.sequencertxconditionalenabled (op-geth), and these calls sent to op-node's /sequencer/<chain ID>",
		},
		"no state": {
			change: func(_, public enginetest.Answers) {
				public["eth_getBalance"] = `{"code":-32001,"message":"block not found: hash 0xe1"}`
			},
			needed: "op-node cannot read its state: eth_getBalance: block not found: hash 0xe1",
		},
		"small batches": {
			change: func(_, public enginetest.Answers) {
				public[enginetest.Batches] = `{"code":-32600,"message":"batch too large"}`
			},
			needed: "op-node cannot read its state fast enough: eth_chainId: batch too large: expected that it takes 480 calls at once\n" +
				"op-node cannot read its state: eth_getBalance: batch too large",
		},
		"no receipts": {
			change: func(auth, _ enginetest.Answers) { delete(auth, "eth_getBlockReceipts") },
			needed: "op-node cannot check messages: chain 901: receipts of 0xe192f17cfd0bde3fc14a683b22b3f8cd5053b31829913330ef04b83e5470a7bc: eth_getBlockReceipts: Method not found",
		},
		"old client": {
			change: func(auth, _ enginetest.Answers) {
				auth["engine_exchangeCapabilities"] = `["engine_forkchoiceUpdatedV3","engine_newPayloadV4","engine_getPayloadV4"]`
			},
			needed: "op-node cannot make this chain's blocks with it: its Engine API has no engine_getPayloadV5: expected a newer version of the client",
		},
		"silent about versions": {
			change: func(auth, _ enginetest.Answers) { delete(auth, "engine_exchangeCapabilities") },
			also:   "the chain may stop at its next upgrade: the client does not say which versions of the Engine API it has (engine_exchangeCapabilities)",
		},
		"proofs are too far": {
			change: func(_, public enginetest.Answers) {
				public["eth_getProof"] = `{"code":-32602,"message":"distance to target block exceeds maximum proof window"}`
			},
			also: "bundles with conditions on storage roots fail: eth_getProof: distance to target block exceeds maximum proof window",
		},
		"no filters": {
			change: func(_, public enginetest.Answers) {
				public["eth_newPendingTransactionFilter"] = `{"code":-32000,"message":"filters are disabled"}`
			},
			also: "new transactions come half a second later or more: eth_newPendingTransactionFilter: filters are disabled",
		},
		"no traces": {
			change: func(_, public enginetest.Answers) { delete(public, "debug_traceCall") },
			also: "a deposit or an encrypted bundle that is made to read slowly can delay slots by seconds, and a gateway's calls are slower: " +
				"debug_traceCall: Method not found: expected debug in the client's --http.api and --ws.api",
		},
		"wrong chain": {
			change: func(_, public enginetest.Answers) { public["eth_chainId"] = `"0x386"` },
			needed: "op-node cannot use its public RPC (--shared-sequencer.engines.public): it serves chain 902, expected 901",
		},
		"another client": {
			change: func(_, public enginetest.Answers) { public["eth_getBlockByHash"] = "null" },
			needed: "op-node cannot use its public RPC (--shared-sequencer.engines.public): it does not know block " +
				"0xe192f17cfd0bde3fc14a683b22b3f8cd5053b31829913330ef04b83e5470a7bc:5, the head at the Engine API: expected both to be of the same client",
		},
		"a client that is ahead": {
			change: func(auth, _ enginetest.Answers) { auth["eth_getBlockByHash"] = "null" },
			needed: "op-node cannot use its public RPC (--shared-sequencer.engines.public): its head is " +
				"0xe192f17cfd0bde3fc14a683b22b3f8cd5053b31829913330ef04b83e5470a7bc, which the Engine API does not know: expected both to be of the same client",
		},
		"HTML": {
			public: html(http.StatusOK),
			needed: "op-node cannot use its public RPC (--shared-sequencer.engines.public): it does not answer as a JSON-RPC server",
		},
		"no such page": {
			public: html(http.StatusNotFound),
			needed: "op-node cannot use its public RPC (--shared-sequencer.engines.public): it answers with HTTP status 404 Not Found",
		},
		"nothing": {
			public: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }),
			needed: "op-node cannot use its public RPC (--shared-sequencer.engines.public): it does not answer as a JSON-RPC server",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			auth, public := enginetest.OpReth()
			if tt.change != nil {
				tt.change(auth, public)
			}
			if tt.public == nil {
				tt.public = public
			}
			r, err := Examine(t.Context(), testConfig(serve(t, auth), serve(t, tt.public)))
			require.NoError(t, err)
			if tt.needed != "" {
				require.EqualError(t, r.Err(), tt.needed)
				require.Equal(t, name == "conditional transactions", r.fatal() == nil, "op-node starts")
				return
			}
			require.NoError(t, r.Err())
			require.Equal(t, "reth/v2.3.0-9384bc5/x86_64-unknown-linux-gnu", r.Client)
			want := []string{}
			if tt.also != "" {
				want = append(want, tt.also)
			}
			got := []string{}
			for _, l := range r.Lacks {
				got = append(got, l.Text)
			}
			require.ElementsMatch(t, want, got)
		})
	}
}

// The chain upgrades later to blocks that the client cannot make.
func TestExamineUpgrade(t *testing.T) {
	t.Parallel()
	auth, public := enginetest.OpReth()
	auth["engine_exchangeCapabilities"] = `["engine_forkchoiceUpdatedV3","engine_newPayloadV4","engine_getPayloadV4"]`
	cfg := testConfig(serve(t, auth), serve(t, public))
	karst := uint64(0x6ab13b85) + 3600
	cfg.Rollup.KarstTime, cfg.Rollup.LagoonTime = &karst, nil
	r, err := Examine(t.Context(), cfg)
	require.NoError(t, err)
	require.NoError(t, r.Err())
	require.Equal(t, Upgrades, r.Lacks[0].Capability)
	require.Equal(t, "the chain may stop at its next upgrade: its Engine API has no engine_getPayloadV5: expected a newer version of the client before "+
		time.Unix(int64(karst), 0).UTC().Format(time.RFC3339), r.Lacks[0].Text)
}

// A client that is still starting is waited for. One that lacks something is refused.
func TestConnect(t *testing.T) {
	t.Parallel()
	auth, public := enginetest.OpReth()
	var up atomic.Bool
	server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if up.Load() {
			public.ServeHTTP(w, r)
		} else {
			html(http.StatusBadGateway).ServeHTTP(w, r)
		}
	}))
	cfg := testConfig(serve(t, auth), server)
	cfg.Standard, cfg.RetryDelay = true, time.Nanosecond
	var reasons []string
	cfg.Waiting = func(why error) { reasons = append(reasons, why.Error()); up.Store(true) }
	c, err := engine.Dial(t.Context(), cfg.Log, cfg.Rollup, cfg.Auth, cfg.JWT, cfg.Options)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	e := &Engine{Client: c, log: cfg.Log}
	connection, err := e.connect(t.Context(), cfg)
	require.NoError(t, err)
	connection.Close()
	require.Equal(t, []string{"op-node cannot use its public RPC (--shared-sequencer.engines.public): it answers with HTTP status 502 Bad Gateway"}, reasons)

	delete(public, "txpool_content")
	_, err = Dial(t.Context(), cfg)
	require.ErrorContains(t, err, "chain 901: start: op-node cannot read its transaction pool")
	require.Len(t, reasons, 1)
}
