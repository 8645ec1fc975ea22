package history_test

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/growth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// BenchmarkAppend adds durable blocks of 100 logs each.
func BenchmarkAppend(b *testing.B) {
	h, err := history.Open(config(b.TempDir(), testflags.Log(b)))
	require.NoError(b, err)
	defer func() { require.NoError(b, h.Close()) }()
	receipts := hundredLogs()
	block := eth.BlockRef{Hash: hash(0, 0), Time: 1000}
	require.NoError(b, h.Append(context.Background(), id, block, nil))
	for b.Loop() {
		block = after(block)
		require.NoError(b, h.Append(context.Background(), id, block, executor.Logs(receipts)))
	}
}

func BenchmarkGrowth(b *testing.B) {
	const window = 40_000
	cfg := config(filepath.Join(b.TempDir(), "messages"), testflags.Log(b))
	cfg.MessageExpiry = 2 * window
	h, err := history.Open(cfg)
	require.NoError(b, err)
	defer func() { require.NoError(b, h.Close()) }()
	logs := executor.Logs(hundredLogs())
	block := eth.BlockRef{Hash: hash(0, 0), Time: 1000}
	require.NoError(b, h.Append(b.Context(), id, block, nil))
	growth.Measure(b, "block", window, func(int) {
		block = after(block)
		require.NoError(b, h.Append(b.Context(), id, block, logs))
	}, cfg.Dir)
}

func hundredLogs() types.Receipts {
	r := &types.Receipt{}
	for i := range uint(100) {
		r.Logs = append(r.Logs, &types.Log{Data: make([]byte, 100), Index: i})
	}
	return types.Receipts{r}
}

func after(block eth.BlockRef) eth.BlockRef {
	return eth.BlockRef{Hash: hash(block.Number+1, 0), Number: block.Number + 1, ParentHash: block.Hash, Time: block.Time + 2}
}
