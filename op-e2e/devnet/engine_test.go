package devnet

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/documented"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// What works on a devnet works on a chain that is run as the manual says, and is refused where
// that refuses it: engines of both kinds have the manual's settings, and serve the same methods.
func TestEnginesAsDocumented(t *testing.T) {
	t.Parallel()
	bin := testGeth(t)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cfg := engineConfig{
		Chain: 901, Genesis: enginetest.NewChain(901, 1).Genesis, Dir: t.TempDir(), JWT: devnetJWT(), Log: log.NewLogger(log.DiscardHandler()),
	}
	if DefaultConfig(cfg.Log).IngressFilter {
		cfg.Ingress = "http://127.0.0.1:1" // nobody is asked here
	}
	manual := documented.Read(t, bin, documented.Args(t))

	process, err := startClient(ctx, opGeth{}, bin, cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, process.Stop(ctx)) }()
	args, err := opGeth{}.args(process, 0, 0)
	require.NoError(t, err)
	cfg.Dir = t.TempDir()
	inProcess, err := startEmbedded(cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, inProcess.Stop(ctx)) }()

	t.Run("process", func(t *testing.T) {
		documented.Check(t, manual, documented.Read(t, bin, append(args, "--datadir", t.TempDir())))
	})
	t.Run("embedded", func(t *testing.T) {
		ec := cfg.embedded()
		eth, node := ec.Settings()
		documented.Check(t, manual, &documented.Settings{Eth: *eth, Node: *node})
	})
	t.Run("methods", func(t *testing.T) {
		want := methods(ctx, t, process.HTTP())
		require.Contains(t, want, "debug_traceTransaction")
		require.Contains(t, want, "miner_setMaxDASize")
		require.Equal(t, want, methods(ctx, t, inProcess.HTTP()))
		require.Equal(t, want, methods(ctx, t, inProcess.WS()))
	})
}

// Codes of JSON-RPC.
const (
	methodNotFound = -32601
	invalidParams  = -32602
)

// methods are those that an op-geth serves of all that its console knows.
func methods(ctx context.Context, t *testing.T, url string) []string {
	t.Helper()
	console, err := os.ReadFile(filepath.Join("..", "..", "build", "upstream", "op-geth", "internal", "web3ext", "web3ext.go"))
	require.NoError(t, err)
	c, err := rpc.DialContext(ctx, url)
	require.NoError(t, err)
	defer c.Close()
	names := []string{"miner_setMaxDASize"} // op-geth's own
	for _, m := range regexp.MustCompile(`'([a-z]+_[A-Za-z0-9]+)'`).FindAllStringSubmatch(string(console), -1) {
		names = append(names, m[1])
	}
	slices.Sort(names)
	var out []string
	for _, name := range slices.Compact(names) {
		if name == "debug_sync" { // fetches a chain from peers: for op-geth's developers
			continue
		}
		// Nothing takes these arguments: nothing is done.
		err := c.CallContext(ctx, nil, name, make([]any, 20)...)
		var answer rpc.Error
		require.ErrorAs(t, err, &answer, name)
		if code := answer.ErrorCode(); code != methodNotFound {
			require.Equal(t, invalidParams, code, "%s: %v", name, err)
			out = append(out, name)
		}
	}
	return out
}
