package history_test

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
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

// distant is a source whose blocks have 100 logs, and that takes a time for each answer.
type distant struct {
	*source
	delay time.Duration
}

func (d distant) Block(ctx context.Context, n uint64) (eth.BlockRef, error) {
	time.Sleep(d.delay)
	return d.source.Block(ctx, n)
}

func (d distant) Receipts(context.Context, common.Hash) (types.Receipts, error) {
	time.Sleep(d.delay)
	return hundredLogs(), nil
}

// BenchmarkRead compares 16 readers with one, which also waits for the disk after each block. It leaves out the
// processor time of the client, and of decoding its answers.
func BenchmarkRead(b *testing.B) {
	const blocks = 1024
	for _, delay := range []time.Duration{0, 5 * time.Millisecond} {
		b.Run(fmt.Sprintf("answer=%s", delay), func(b *testing.B) {
			src := distant{newSource(blocks, never), delay}
			read := func(readers int) time.Duration {
				cfg := config(b.TempDir(), testflags.Log(b))
				cfg.Readers = readers
				h, err := history.Open(cfg)
				require.NoError(b, err)
				defer func() { require.NoError(b, h.Close()) }()
				began := time.Now()
				require.NoError(b, h.Sync(b.Context(), id, src))
				return time.Since(began)
			}
			var serial, parallel time.Duration
			for b.Loop() {
				serial += read(1)
				parallel += read(16)
			}
			b.ReportMetric(float64(b.N*blocks)/parallel.Seconds(), "blocks/s")
			b.ReportMetric(float64(serial)/float64(parallel), "times-faster")
		})
	}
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
