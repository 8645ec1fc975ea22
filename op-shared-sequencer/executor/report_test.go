package executor_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var (
	reportPath = flag.String("report", "", "file for TestReport to write to; without it the index is small")
	reportLogs = flag.Int("logs", 10_000_000, "logs in the index")
	reportDir  = flag.String("dir", "", "directory for the index; default a temporary one")
)

// report is what TestReport writes.
type report struct {
	Logs     int `json:"logs"`
	Blocks   int `json:"blocks"`
	PerBlock int `json:"logsPerBlock"`

	// Messages per second on one core. Warm: of the newest blocks, which are in the cache.
	// Uniform: of all blocks alike, so that most have to be read from the index. Slot: of
	// the slot under construction.
	WarmPerSecond    float64 `json:"warmPerSecond"`
	UniformPerSecond float64 `json:"uniformPerSecond"`
	SlotPerSecond    float64 `json:"slotPerSecond"`
	// Supernode… are the same queries to upstream's log database alone, which is what
	// op-supernode does for each message, without decoding, access lists and rules.
	SupernodeWarmPerSecond    float64 `json:"supernodeWarmPerSecond"`
	SupernodeUniformPerSecond float64 `json:"supernodeUniformPerSecond"`
	WarmRatio                 float64 `json:"warmRatio"`
	UniformRatio              float64 `json:"uniformRatio"`

	// Slot29Ms is how long it takes to verify a slot of 29 chains with 100 messages each, as
	// followers do: on all cores where no order counts, and then in the order.
	Slot29Ms float64 `json:"slot29ChainsMs"`

	BytesPerLog  float64 `json:"bytesPerLog"`  // on the disk
	RebuildS     float64 `json:"rebuildS"`     // the whole index, from receipts in memory
	HeapTenthMB  float64 `json:"heapTenthMB"`  // with a tenth of the logs
	HeapMB       float64 `json:"heapMB"`       // with all
	CacheLimitMB float64 `json:"cacheLimitMB"` // of which the cache may be this much

	CPUs int    `json:"cpus"`
	Go   string `json:"go"`
}

// madeUp is a chain whose blocks all have the same logs. It makes them when they are read.
type madeUp struct {
	id     chainID
	blocks uint64
	logs   []*types.Log
}

func (m *madeUp) block(n uint64) eth.BlockRef { return ref(m.id, n, n) }

func (m *madeUp) Head(context.Context) (eth.BlockRef, error) { return m.block(m.blocks), nil }

func (m *madeUp) Block(_ context.Context, n uint64) (eth.BlockRef, error) { return m.block(n), nil }

func (m *madeUp) Receipts(context.Context, common.Hash) (types.Receipts, error) {
	return types.Receipts{{Logs: m.logs}}, nil
}

// perSecond returns how many messages a second the functions handle that f returns. The time of f itself
// does not count.
func perSecond(messages int, f func() func()) float64 {
	runtime.GC()
	for begin := time.Now(); time.Since(begin) < time.Second/2; {
		f()() // caches of the processor, and of the disk
	}
	var took time.Duration
	n := 0
	for took < 2*time.Second {
		run := f()
		begin := time.Now()
		run()
		took += time.Since(begin)
		n += messages
	}
	return float64(n) / took.Seconds()
}

func heapMB() float64 {
	runtime.GC()
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return float64(s.HeapAlloc) / (1 << 20)
}

// TestReport measures the executor over a large index:
//
//	go test -run TestReport ./op-shared-sequencer/executor -args -report executor.json
//
// Stage: all
func TestReport(t *testing.T) {
	if *reportPath == "" {
		*reportPath, *reportLogs = filepath.Join(t.TempDir(), "executor.json"), 20_000
	}
	cores := runtime.GOMAXPROCS(1)
	defer runtime.GOMAXPROCS(cores)

	m := newMeasurement(t)
	m.fill()
	m.verifyMessages()
	runtime.GOMAXPROCS(cores)
	m.Slot29Ms = slot29(t, m.executor, m.ids, m.source, m.blocks)
	runtime.GOMAXPROCS(1)
	m.askUpstream()

	data, err := json.MarshalIndent(m.report, "", "  ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(*reportPath, append(data, '\n'), 0o644))
	t.Logf("%s", data)
}

const (
	perBlock = 100  // logs
	batch    = 1000 // messages that are verified at a time
)

// measurement makes a report.
type measurement struct {
	t *testing.T
	report
	dir      string
	ids      []chainID
	source   *madeUp // of chain A
	blocks   uint64  // of chain A
	history  *history.History
	executor *executor.Executor

	newest, uniform []messages.ContainsQuery // for the messages that verifyMessages verified
}

func newMeasurement(t *testing.T) *measurement {
	const expiry = 1 << 40
	m := &measurement{t: t, dir: *reportDir, blocks: uint64(*reportLogs / perBlock)}
	m.report = report{Logs: *reportLogs, Blocks: int(m.blocks), PerBlock: perBlock, CacheLimitMB: history.DefaultCacheBytes >> 20, CPUs: runtime.NumCPU(), Go: runtime.Version()}
	if m.dir == "" {
		m.dir = t.TempDir()
	}
	m.source = &madeUp{id: chainA, blocks: m.blocks}
	for i := range uint(perBlock) {
		m.source.logs = append(m.source.logs, plain(i, fmt.Sprint("message ", i)))
	}
	var chains []executor.ChainConfig
	for i := range chainID(29) {
		id := chainA + i
		m.ids = append(m.ids, id)
		chains = append(chains, executor.ChainConfig{ID: id, BlockTime: 1, InteropTime: ptr(uint64(0)), Genesis: eth.BlockID{Hash: blockHash(id, 0, 0)}})
	}
	var err error
	m.history, err = history.Open(history.Config{Dir: m.dir, Chains: chains, MessageExpiry: expiry, Log: testflags.Log(t)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, m.history.Close()) })
	m.executor = newExecutor(t, executor.Config{DependencySet: set(t, expiry, m.ids...), Chains: chains, History: m.history})
	return m
}

// fill fills the index.
func (m *measurement) fill() {
	ctx := context.Background()
	m.source.blocks = m.blocks / 10
	begin := time.Now()
	require.NoError(m.t, m.history.Sync(ctx, chainA, m.source))
	m.HeapTenthMB = heapMB()
	m.source.blocks = m.blocks
	require.NoError(m.t, m.history.Sync(ctx, chainA, m.source))
	m.RebuildS = time.Since(begin).Seconds()
	m.HeapMB = heapMB()
	m.BytesPerLog = float64(diskUse(m.t, m.dir)) / float64(*reportLogs)
	m.t.Logf("index of %d logs in %.0f s", *reportLogs, m.RebuildS)
}

// verifyMessages measures messages of chain A that chain B executes.
func (m *measurement) verifyMessages() {
	rng := rand.New(rand.NewPCG(uint64(testflags.Seed(m.t, 1)), 0))
	newest := func() eth.BlockRef { return m.source.block(m.blocks - rng.Uint64N(min(m.blocks-1, 1000))) }
	anyOf := func() eth.BlockRef { return m.source.block(1 + rng.Uint64N(m.blocks)) }
	now := func() eth.BlockRef { return m.source.block(m.blocks + 1) }
	list := func(from func() eth.BlockRef) (txs []executor.Tx, queries []messages.ContainsQuery) {
		for i := range batch {
			msg := identify(chainA, from(), m.source.logs[rng.IntN(perBlock)])
			txs = append(txs, executor.Tx{AccessList: declare(msg), Logs: []*types.Log{executing(uint(i), msg)}})
			queries = append(queries, msg.Access().Query())
		}
		return txs, queries
	}
	var warm, uniform, same [][]executor.Tx
	for range 50 {
		txs, queries := list(newest)
		warm, m.newest = append(warm, txs), append(m.newest, queries...)
		txs, queries = list(anyOf)
		uniform, m.uniform = append(uniform, txs), append(m.uniform, queries...)
		txs, _ = list(now)
		same = append(same, txs)
	}
	m.WarmPerSecond = m.verify(warm)
	m.UniformPerSecond = m.verify(uniform)
	m.SlotPerSecond = m.verify(same)
}

// verify returns how many messages a second the executor verifies in the next slot.
func (m *measurement) verify(lists [][]executor.Tx) float64 {
	parents := map[chainID]eth.BlockID{chainA: m.source.block(m.blocks).ID(), chainB: {Number: 7}}
	i := 0
	return perSecond(batch, func() func() {
		slot := m.executor.Begin(sequence.Slot(m.blocks+1), parents)
		require.NoError(m.t, slot.Apply(chainA, []executor.Tx{{Logs: m.source.logs}}))
		fresh := slices.Clone(lists[i%len(lists)]) // not decoded
		i++
		return func() { require.NoError(m.t, slot.Apply(chainB, fresh)) }
	})
}

// askUpstream measures upstream's database alone with the same messages. It uses a copy, because only one
// process can use a database at a time.
func (m *measurement) askUpstream() {
	copied := filepath.Join(m.t.TempDir(), "copy")
	require.NoError(m.t, os.CopyFS(copied, os.DirFS(filepath.Join(m.dir, fmt.Sprintf("chain-%s", chainA)))))
	db, err := raftwallogdb.Open(copied, chainA.ID())
	require.NoError(m.t, err)
	defer func() { require.NoError(m.t, db.Close()) }()
	ask := func(queries []messages.ContainsQuery) float64 {
		i := 0
		return perSecond(batch, func() func() {
			return func() {
				for range batch {
					_, err := db.Contains(queries[i%len(queries)])
					require.NoError(m.t, err)
					i++
				}
			}
		})
	}
	m.SupernodeWarmPerSecond = ask(m.newest)
	m.SupernodeUniformPerSecond = ask(m.uniform)
	m.WarmRatio = m.WarmPerSecond / m.SupernodeWarmPerSecond
	m.UniformRatio = m.UniformPerSecond / m.SupernodeUniformPerSecond
}

// slot29 returns the median time, in milliseconds, to verify a slot in which each of 29 chains initiates
// and executes 100 messages. Half of the executed ones are of the previous chain in the same slot, the
// others of chain A's history.
func slot29(t *testing.T, x *executor.Executor, ids []chainID, source *madeUp, all uint64) float64 {
	now := all + 1
	parents := map[chainID]eth.BlockID{}
	for _, id := range ids {
		parents[id] = eth.BlockID{Hash: blockHash(id, all, 0), Number: all}
	}
	parents[chainA] = source.block(all).ID()
	rng := rand.New(rand.NewPCG(2, 0))
	// First all initiate, then all execute.
	steps := make([][]executor.Tx, 2*len(ids))
	for i, id := range ids {
		before := (i + len(ids) - 1) % len(ids)
		for n := range uint(100) {
			sent := plain(n, fmt.Sprint("message ", n, " of ", id))
			steps[i] = append(steps[i], executor.Tx{Logs: []*types.Log{sent}})
			m := identify(chainA, source.block(all-rng.Uint64N(min(all-1, 1000))), source.logs[rng.IntN(len(source.logs))])
			if n%2 == 0 {
				m = identify(ids[before], eth.BlockRef{Number: now, Time: now}, plain(n, fmt.Sprint("message ", n, " of ", ids[before])))
			}
			steps[len(ids)+i] = append(steps[len(ids)+i], executor.Tx{AccessList: declare(m), Logs: []*types.Log{executing(100+n, m)}})
		}
	}
	var took []float64
	for range 50 {
		fresh := make([][]executor.Tx, len(steps)) // not decoded
		for i := range steps {
			fresh[i] = slices.Clone(steps[i])
		}
		begin := time.Now()
		slot := x.Begin(sequence.Slot(now), parents)
		var cores sync.WaitGroup
		for i, txs := range fresh {
			cores.Go(func() { slot.Prepare(ids[i%len(ids)], txs) })
		}
		cores.Wait()
		for i, txs := range fresh {
			require.NoError(t, slot.Apply(ids[i%len(ids)], txs))
		}
		took = append(took, float64(time.Since(begin).Microseconds())/1000)
	}
	slices.Sort(took)
	return took[len(took)/2]
}

func diskUse(t *testing.T, dir string) (bytes int64) {
	require.NoError(t, filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512 // what is used of it
		}
		return err
	}))
	return bytes
}
