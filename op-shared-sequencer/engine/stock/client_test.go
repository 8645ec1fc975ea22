package stock

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var testJWT = [32]byte{1}

// startClient starts the op-reth whose path is in the environment variable RETH, or else an op-geth. Both of its
// addresses are HTTP.
func startClient(t *testing.T, chain *enginetest.Chain) Config {
	cfg := Config{Rollup: chain.Rollup, JWT: testJWT, Log: testflags.Log(t)}
	if path := os.Getenv("RETH"); path != "" {
		cfg.Auth, cfg.Public = startReth(t, path, chain, reth.DevFlags())
	} else {
		n := startGeth(t, chain)
		cfg.Auth, cfg.Public = n.AuthHTTPEndpoint(), n.HTTPEndpoint()
	}
	return cfg
}

func startGeth(t *testing.T, chain *enginetest.Chain) *embedded.Node {
	n, err := embedded.Start(embedded.Config{Chain: chain.ID, Genesis: chain.Genesis, JWTSecret: testJWT, HTTP: &embedded.Listen{}, WS: &embedded.Listen{}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return n
}

func startReth(t *testing.T, path string, chain *enginetest.Chain, flags []string) (auth, public string) {
	dir := t.TempDir()
	genesis, err := json.Marshal(chain.Genesis)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "genesis.json"), genesis, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "jwt"), []byte(common.Bytes2Hex(testJWT[:])), 0o600))
	var at [2]netip.AddrPort
	for i := range at {
		port, err := freeport.Reserve()
		require.NoError(t, err)
		at[i] = reth.Loopback(port)
	}
	node := reth.Node{
		Chain: "genesis.json", DataDir: "data", JWTFile: "jwt", Auth: at[0], Public: at[1], Modules: []string{"eth", "web3", "txpool", "debug"},
	}
	cmd := exec.CommandContext(t.Context(), path, slices.Concat([]string{"node"}, node.Flags(), flags)...)
	var output bytes.Buffer
	cmd.Dir = dir
	cmd.Stdout = &output
	cmd.Stderr = &output
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the test's context has killed it
		if t.Failed() {
			t.Logf("op-reth:\n%s", &output)
		}
	})
	for _, addr := range at {
		wait.Until(t, func() bool {
			c, err := net.Dial("tcp", addr.String())
			return err == nil && c.Close() == nil
		}, "op-reth does not listen")
	}
	return "http://" + at[0].String(), "http://" + at[1].String()
}

// answering is a proxy to a client. It answers the calls itself for which answer returns a JSON member. answer may
// change the bytes of the others.
func answering(t *testing.T, client string, answer func(method string, request []byte) string) string {
	at, err := url.Parse(client)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(at)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		var call struct {
			ID     json.RawMessage
			Method string
		}
		_ = json.Unmarshal(body, &call) // a batch has no method
		if member := answer(call.Method, body); member != "" {
			fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,%s}`, call.ID, member)
			return
		}
		req.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, req)
	}))
}

// bench is an Engine on a real client.
type bench struct {
	*Engine
	t     *testing.T
	chain *enginetest.Chain
}

func newBench(t *testing.T, chain *enginetest.Chain, cfg Config) *bench {
	e, err := Dial(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(e.Close)
	return &bench{e, t, chain}
}

func (b *bench) head() engine.BlockInfo {
	head, err := b.Head(b.t.Context())
	require.NoError(b.t, err)
	return head
}

// run opens a block on the head with deposits, and includes transactions.
func (b *bench) run(deposits [][]byte, txs ...[]byte) engine.Session {
	head := b.head()
	s, err := b.Open(b.t.Context(), head.ID(), b.chain.Attributes(head, deposits...))
	require.NoError(b.t, err)
	res, err := s.Execute(b.t.Context(), txs, false)
	require.NoError(b.t, err)
	require.False(b.t, engine.Failed(res))
	return s
}

// adopt makes a sealed block the head.
func (b *bench) adopt(p *eth.ExecutionPayloadEnvelope) {
	hash := p.ExecutionPayload.BlockHash
	require.NoError(b.t, b.Insert(b.t.Context(), hash))
	require.NoError(b.t, b.SetHead(b.t.Context(), hash, common.Hash{}, common.Hash{}))
}

func (b *bench) seal(s engine.Session) *eth.ExecutionPayloadEnvelope {
	p, err := s.Seal(b.t.Context())
	require.NoError(b.t, err)
	b.adopt(p)
	return p
}
