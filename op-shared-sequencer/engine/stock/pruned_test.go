package stock

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	msghistory "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A pruned client has bodies and receipts from these blocks on.
const (
	firstBody    = 10
	firstReceipt = 20
)

// pruning is a proxy that answers as an op-reth does that has pruned the given blocks. It lets batches pass,
// in which the engine reads the last 256 headers, so that a short chain will do.
func pruning(t *testing.T, client string, numbers map[common.Hash]uint64) string {
	return answering(t, client, func(method string, request []byte) string {
		var call struct{ Params []any }
		if json.Unmarshal(request, &call) != nil || len(call.Params) == 0 {
			return ""
		}
		which, _ := call.Params[0].(string)
		number, known := numbers[common.HexToHash(which)]
		if n, err := hexutil.DecodeUint64(which); err == nil {
			number, known = n, true
		}
		switch {
		case !known || !strings.HasPrefix(method, "eth_getBlock") || number >= firstReceipt:
			return ""
		case number < firstBody:
			return `"error":{"code":4444,"message":"pruned history unavailable"}`
		case method == "eth_getBlockReceipts":
			return `"result":` + []string{"[]", "null"}[number%2] // it depends on the version
		}
		return ""
	})
}

// An operator starts on a client with pruned bodies and receipts, and with the default limits of its pool.
func TestPrunedClient(t *testing.T) {
	ctx, chain := t.Context(), enginetest.NewChain(901, 2)
	cfg := Config{Rollup: chain.Rollup, JWT: testJWT, Log: testflags.Log(t)}
	path := os.Getenv("RETH")
	blocks := uint64(firstReceipt + 5)
	if path != "" {
		blocks = firstBody + 260
		cfg.Auth, cfg.Public = startReth(t, path, chain, []string{
			"--prune.bodies.before=" + strconv.Itoa(firstBody), "--prune.receipts.before=" + strconv.Itoa(firstReceipt), "--prune.transaction-lookup.full",
			"--prune.block-interval=1", "--prune.minimum-distance=64", "--engine.cross-block-cache-size=64",
			"--static-files.blocks-per-file.transactions=10", "--static-files.blocks-per-file.receipts=10",
			"--rpc-cache.max-blocks=1", "--rpc-cache.max-receipts=1", // or it would serve them from memory
		})
	} else {
		cfg = startClient(t, chain)
	}
	b := newBench(t, chain, cfg)
	numbers := map[common.Hash]uint64{}
	var sent []messages.ContainsQuery // one of each block
	for n := range blocks {
		hash := b.seal(b.run(nil, chain.Call(0, n, enginetest.Log, []byte{1}, 50_000))).ExecutionPayload.BlockHash
		require.NoError(t, b.Client.SetHead(ctx, hash, hash, hash))
		receipts, err := b.Receipts(ctx, hash)
		require.NoError(t, err)
		numbers[hash] = n + 1
		sent = append(sent, messages.ChecksumArgs{
			BlockNumber: n + 1, Timestamp: b.head().Time, ChainID: chain.ID.ID(), LogHash: messages.LogToLogHash(receipts[1].Logs[0]),
		}.Query())
	}
	if path == "" {
		cfg.Auth, cfg.Public = pruning(t, cfg.Auth, numbers), pruning(t, cfg.Public, numbers)
	}

	b = newBench(t, chain, cfg)
	_, err := b.Block(ctx, 0)
	require.ErrorIs(t, err, engine.ErrPruned)
	// op-reth takes 16 transactions of a sender, and more when those are in a block.
	const burst = 16
	for round := range uint64(2) {
		for i := range uint64(burst) {
			raw := hexutil.Bytes(chain.Transfer(1, round*burst+i, enginetest.Echo))
			require.EventuallyWithT(t, func(c *assert.CollectT) {
				require.NoError(c, b.public.CallContext(ctx, nil, "eth_sendRawTransaction", raw))
			}, pace.Hung(), 10*time.Millisecond)
		}
		s, included := b.run(nil), 0
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			res, _, err := s.Fill(ctx, engine.FillOptions{})
			require.NoError(c, err)
			included += len(res)
			require.Equal(c, burst, included)
		}, pace.Hung(), 10*time.Millisecond)
		b.seal(s)
	}

	h, err := msghistory.Open(msghistory.Config{
		Dir: t.TempDir(), Log: cfg.Log, MessageExpiry: 1000, Readers: 4,
		Chains: []executor.ChainConfig{{ID: chain.ID, BlockTime: enginetest.BlockTime, InteropTime: new(uint64), GenesisTime: enginetest.GenesisTime}},
	})
	require.NoError(t, err)
	defer h.Close()
	head, err := h.Follow(ctx, chain.ID, b)
	require.NoError(t, err)
	for _, q := range sent {
		if err := h.Contains(chain.ID, head.ID(), q); q.BlockNum < firstReceipt {
			require.ErrorIs(t, err, executor.ErrHistoryIncomplete, "block %d", q.BlockNum)
		} else {
			require.NoError(t, err, "block %d", q.BlockNum)
		}
	}
}
