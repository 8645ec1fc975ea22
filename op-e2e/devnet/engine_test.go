package devnet

import (
	"context"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/documented"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// Engines of both kinds serve the same methods, and all the namespaces of the manual's op-geth.
func TestEnginesAsDocumented(t *testing.T) {
	t.Parallel()
	bin := documented.Geth(t)
	ctx, cancel := context.WithTimeout(context.Background(), pace.Hung())
	defer cancel()
	cfg := engineConfig{
		Chain: 901, Genesis: enginetest.NewChain(901, 1).Genesis, Dir: t.TempDir(), JWT: devnetJWT(), Log: log.NewLogger(log.DiscardHandler()),
	}

	process, err := startClient(ctx, opGeth{}, bin, cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, process.Stop(ctx)) }()
	cfg.Dir = t.TempDir()
	inProcess, err := startEmbedded(cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, inProcess.Stop(ctx)) }()

	want := methods(ctx, t, process.HTTP())
	require.Contains(t, want, "debug_traceTransaction")
	require.Contains(t, want, "miner_setMaxDASize")
	require.Equal(t, want, methods(ctx, t, process.WS()))
	require.Equal(t, want, methods(ctx, t, inProcess.HTTP()))
	require.Equal(t, want, methods(ctx, t, inProcess.WS()))
	require.Subset(t, embedded.PublicModules(), documented.Read(t, bin, documented.Args(t)).Node.HTTPModules)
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

// An archive has states that are older than 128 blocks. A directory that was made for none still opens.
func TestArchive(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for name, start := range map[string]func(engineConfig) (l2Engine, error){
		"embedded": func(cfg engineConfig) (l2Engine, error) { return startEmbedded(cfg) },
		"process":  func(cfg engineConfig) (l2Engine, error) { return startClient(ctx, opGeth{}, documented.Geth(t), cfg) },
	} {
		for _, fromStart := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/", fromStart), func(t *testing.T) {
				chain := enginetest.NewChain(901, 1)
				cfg := engineConfig{Chain: 901, Genesis: chain.Genesis, Dir: t.TempDir(), JWT: devnetJWT(), Archive: fromStart, Log: log.NewLogger(log.DiscardHandler())}
				node, err := start(cfg)
				require.NoError(t, err)
				require.NoError(t, node.Stop(ctx))
				cfg.Archive = true
				node, err = start(cfg)
				require.NoError(t, err)
				defer func() { require.NoError(t, node.Stop(ctx)) }()

				e, err := engine.Dial(ctx, cfg.Log, chain.Rollup, node.Auth(), cfg.JWT, engine.Options{})
				require.NoError(t, err)
				defer e.Close()
				for nonce := range uint64(140) {
					head, err := e.Head(ctx)
					require.NoError(t, err)
					s, err := e.Open(ctx, head.ID(), chain.Attributes(head, chain.Transfer(0, nonce, enginetest.Recipient(0))))
					require.NoError(t, err)
					block, err := s.Seal(ctx)
					require.NoError(t, err)
					require.NoError(t, e.Insert(ctx, block.ExecutionPayload.BlockHash))
					require.NoError(t, e.SetHead(ctx, block.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
				}
				public, err := ethclient.DialContext(ctx, node.HTTP())
				require.NoError(t, err)
				defer public.Close()
				number := int64(139)
				if fromStart {
					number = 2
				}
				nonce, err := public.NonceAt(ctx, chain.Accounts[0].Addr, big.NewInt(number))
				require.NoError(t, err)
				require.EqualValues(t, number, nonce)
			})
		}
	}
}
