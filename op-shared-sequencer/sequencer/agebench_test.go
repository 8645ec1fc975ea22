//go:build unix

package sequencer

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/activity/interop/raftwallogdb"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/solo"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var agedChains = flag.String("aged-chains", "", "numbers of chains for TestAgeReport, such as 2,29")

const (
	agedRate      = 50            // bundles a second
	agedFailures  = 5             // more that fail, so that the pool remembers as many as it may
	agedUnbatched = 3600          // seconds
	agedHistory   = 7 * 24 * 3600 // blocks
	agedSlots     = pruneEvery    // that are measured
)

// TestAgeReport is `make bench-age`. It runs the sequencer on real stores. Engines, L1 and the clock are fakes, so
// that an hour passes in minutes. Without the flag it only shows that the benchmark works.
func TestAgeReport(t *testing.T) {
	if *agedChains == "" {
		_, slot := measureAge(t, 3, 0, 4, nil)
		measureAge(t, 3, 0.002, 4, slot)
		return
	}
	fmt.Println("| chains | age | on disk | start to first block (CPU) | live heap | CPU of a slot | slowest commit (CPU) | start without `bundles` (CPU) |\n|---|---|---|---|---|---|---|---|")
	for text := range strings.SplitSeq(*agedChains, ",") {
		chains, err := strconv.Atoi(text)
		require.NoError(t, err)
		require.GreaterOrEqual(t, chains, 2, "-aged-chains")
		young, slot := measureAge(t, chains, 0, agedSlots, nil)
		young.print(chains, "new", young)
		tenth, _ := measureAge(t, chains, 0.1, agedSlots, slot)
		tenth.print(chains, "a tenth", young)
		full, _ := measureAge(t, chains, 1, agedSlots, slot)
		full.print(chains, "full", young)
	}
}

type ageFigures struct {
	disk, heap              int64
	slot                    time.Duration
	start, commit, restored cost
}

// cost has the processor time beside the real time, which on a busy machine says little.
type cost struct{ wall, cpu time.Duration }

func (c cost) String() string { return fmt.Sprintf("%.2f s (%.2f)", c.wall.Seconds(), c.cpu.Seconds()) }

func stopwatch() (elapsed func() cost) {
	began := cost{realTime(), cpuTime()}
	return func() cost { return cost{realTime() - began.wall, cpuTime() - began.cpu} }
}

func (f ageFigures) print(chains int, age string, young ageFigures) {
	fmt.Printf("| %d | %s | %.1f GB | %s | %d MB | %.1f ms (%.2f×) | %s | %s |\n", chains, age, float64(f.disk)/1e9, f.start,
		f.heap/1e6, f.slot.Seconds()*1000, f.slot.Seconds()/young.slot.Seconds(), f.commit, f.restored)
}

// realTime passes in a bubble too.
func realTime() time.Duration {
	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now)
	return time.Duration(now.Nano())
}

func cpuTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// agedNode is a world with steady traffic.
type agedNode struct {
	*world
	nonce         uint64
	slowestCommit cost // guarded by mu
}

// timedCommits is the sequencer as its rotation drives it.
type timedCommits struct {
	rotation.Machine
	node *agedNode
}

func (m timedCommits) Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error {
	elapsed := stopwatch()
	err := m.Machine.Commit(ctx, sub, agreement)
	took, slowest := elapsed(), &m.node.slowestCommit
	m.node.set(func() { *slowest = cost{max(slowest.wall, took.wall), max(slowest.cpu, took.cpu)} })
	return err
}

// measureAge makes a node with a share of the full age, and measures some slots after a restart. The old slots of its
// ledger are copies of a typical one. It returns one for the next call.
func measureAge(t *testing.T, chains int, age float64, slots int, typical *ledger.Record) (f ageFigures, _ *ledger.Record) {
	dir := t.TempDir()
	defer os.RemoveAll(dir) // the next node needs the room
	bubble.Test(t, func(t *testing.T) {
		n := newAgedNode(t, dir, chains, age)
		defer n.finish()
		defer debug.SetGCPercent(debug.SetGCPercent(300)) // the fakes make much garbage
		if age > 0 {
			n.fillLedger(typical)
			n.fillHistories()
		}
		n.timeStart()
		for range 3 + int(age*agedUnbatched) {
			n.slot()
		}
		require.EqualValues(t, n.nonce*agedRate, n.pool.Stats().Executed, "bundles that wait for a batch")
		var err error
		typical, err = n.ledger.Get(n.seq.LastSlot())
		require.NoError(t, err)
		for more := true; more; { // as op-node does in the background
			more, err = n.ledger.CheckNext()
			require.NoError(t, err)
		}
		n.release()
		debug.SetGCPercent(100)
		f.disk = growth.Size(dir)
		f.restored = n.timeStartWithoutBundles()

		fakes := growth.LiveHeap()
		n.set(func() { n.slowestCommit = cost{} })
		f.start = n.timeStart()
		f.heap = growth.LiveHeap() - fakes
		defer debug.SetGCPercent(debug.SetGCPercent(-1))
		f.slot = n.timeSlots(slots, age == 0)
		n.postBatches()
		n.slot()
		n.slot()
		require.LessOrEqual(t, n.pool.Stats().Executed, 2*agedRate, "the batches have made the others safe")
		n.set(func() { f.commit = n.slowestCommit })
	})
	return f, typical
}

func newAgedNode(t *testing.T, dir string, chains int, age float64) *agedNode {
	var ids []chainID
	for i := range chainID(chains) {
		ids = append(ids, chainA+i)
	}
	n := &agedNode{world: newWorldOf(t, dir, ids, uint64(age*agedHistory))}
	n.unchecked = true
	for _, c := range n.chains {
		c.engine.Share(enginefake.NewTxs()) // so that it recovers each sender once
	}
	if age > 0 {
		n.cfg.Retention = uint64(age * float64(n.cfg.Retention))
	}
	n.engineOf = func(c *testChain) engine.Engine { return c.engine } // its chains are not those of a set
	n.rotation = func(m rotation.Machine) (rotation.Rotation, error) {
		return solo.New(timedCommits{m, n}, clock.SystemClock, n.log), nil
	}
	return n
}

// earlier makes up a block up to the one that the chain's engine begins with.
func (c *testChain) earlier(back uint64) eth.BlockRef {
	first := c.engine.Genesis()
	b := eth.BlockRef{Number: first.Number - back, Time: first.Time - back, Hash: first.Hash, ParentHash: first.Hash}
	binary.BigEndian.PutUint64(b.ParentHash[:], back+1)
	if back > 0 {
		binary.BigEndian.PutUint64(b.Hash[:], back)
	}
	return b
}

// fillLedger writes the retention's slots, with the prunes that came between them. It overwrites the record.
func (n *agedNode) fillLedger(r *ledger.Record) {
	l, err := ledger.Open(filepath.Join(n.dir, "ledger"), n.log)
	require.NoError(n.t, err)
	defer l.Close()
	sub := r.Subblocks[0]
	for done := range n.cfg.Retention {
		_, sub.Parent, _ = l.Last()
		for i, c := range n.chains {
			b, p := c.earlier(n.cfg.Retention-1-done), r.Payloads[c.id].ExecutionPayload
			sub.Slot = sequence.Slot(b.Time)
			sub.Openings[i].ParentHash, sub.Openings[i].ParentNumber = b.ParentHash, b.Number-1
			sub.Seals[i].BlockHash, sub.Seals[i].Number = b.Hash, b.Number
			p.BlockHash, p.ParentHash = b.Hash, b.ParentHash
			p.BlockNumber, p.Timestamp = eth.Uint64Quantity(b.Number), eth.Uint64Quantity(b.Time)
			if b.Number%pruneEvery == 0 {
				require.NoError(n.t, l.Prune(bg, c.id, b.Number-n.cfg.Retention))
			}
		}
		for i := range sub.Steps { // else all slots would have the same bundles
			sub.Steps[i] = sequence.Step{Chain: sub.Steps[i].Chain, Transactions: sub.Steps[i].Transactions}
		}
		require.NoError(n.t, l.Append(bg, r))
	}
	for _, c := range n.chains {
		require.NoError(n.t, l.Finalize(bg, c.id, c.engine.Genesis().ID()))
	}
}

// fillHistories writes all earlier blocks, with a log in each.
func (n *agedNode) fillHistories() {
	for _, c := range n.chains {
		dir := filepath.Join(n.dir, "messages", "chain-"+c.id.String())
		require.NoError(n.t, os.MkdirAll(dir, 0o700))
		db, err := raftwallogdb.Open(dir, c.id.ID())
		require.NoError(n.t, err)
		blocks := make([]raftwallogdb.Block, c.engine.Genesis().Number+1)
		for i := range blocks {
			blocks[i] = raftwallogdb.Block{BlockRef: c.earlier(uint64(len(blocks) - 1 - i)), Logs: []common.Hash{{1}}}
		}
		for some := range slices.Chunk(blocks, 4096) {
			require.NoError(n.t, db.AppendBlocks(some))
		}
		require.NoError(n.t, db.Close())
	}
}

// slot runs a second of traffic, and returns its processor time without the signing.
func (n *agedNode) slot() time.Duration {
	var bundles [agedRate + agedFailures][]sequence.BundleItem
	for user := range bundles {
		nonce, op := n.nonce, enginefake.Log("aged")
		if user >= agedRate {
			nonce, op = 0, enginefake.Revert(fmt.Sprint(n.nonce))
		}
		for i := range 2 {
			c := n.chains[(user+i)%len(n.chains)]
			bundles[user] = append(bundles[user], item(c, enginefake.Tx(accounts[10+user], c.id, nonce, op)))
		}
	}
	n.nonce++
	began := cpuTime()
	for _, items := range bundles {
		n.bundle(n.now()+10, items...)
	}
	n.runTo(300 * time.Millisecond)
	require.NoError(n.t, n.saveBundles()) // as op-node does after each slot
	require.NoError(n.t, n.pool.Compact(filepath.Join(n.dir, "bundles")))
	n.set(func() { n.committed, n.reports = nil, nil })
	return cpuTime() - began
}

// timeSlots returns the mean processor time. It collects garbage only between slots, as that mostly visits the fake engines.
func (n *agedNode) timeSlots(slots int, batched bool) (sum time.Duration) {
	for i := range slots {
		if i%64 == 63 {
			runtime.GC()
		}
		if batched && i%8 == 0 {
			n.postBatches()
		}
		sum += n.slot()
	}
	return sum / time.Duration(slots)
}

func (n *agedNode) postBatches() {
	for _, c := range n.chains {
		c.promote(c.head())
	}
	n.run(0)
}

// release stops the process, and frees its memory.
func (n *agedNode) release() {
	n.stop()
	n.ledger, n.journal, n.history, n.pool, n.exec, n.lane = nil, nil, nil, nil, nil, nil
	n.committed, n.reports = nil, nil
	for _, c := range n.chains {
		c.node = nil
	}
}

// timeStart returns the time until each chain has a new block: that of the work, and that of waits on the fake clock.
func (n *agedNode) timeStart() cost {
	n.run(time.Second) // a block is due
	delivered := map[chainID]int{}
	for _, c := range n.chains {
		delivered[c.id] = c.delivered.total()
	}
	elapsed, fakeBegan := stopwatch(), time.Now()
	n.startSequencer()
	require.NoError(n.t, n.saveBundles()) // as op-node does before its first slot
	for _, c := range n.chains {
		c.startNode()
	}
	for slices.ContainsFunc(n.chains, func(c *testChain) bool { return c.delivered.total() == delivered[c.id] }) {
		require.Less(n.t, time.Since(fakeBegan), time.Minute, "no block")
		n.run(10 * time.Millisecond)
	}
	took := elapsed()
	took.wall += time.Since(fakeBegan)
	n.runTo(300 * time.Millisecond)
	return took
}

// timeStartWithoutBundles is timeStart as after `snapshot restore`. It then stops, and puts the pool's files back.
func (n *agedNode) timeStartWithoutBundles() cost {
	aside := n.t.TempDir()
	files, err := filepath.Glob(filepath.Join(n.dir, "bundles*"))
	require.NoError(n.t, err)
	for _, file := range files {
		require.NoError(n.t, os.Rename(file, filepath.Join(aside, filepath.Base(file))))
	}
	took := n.timeStart()
	require.EqualValues(n.t, n.nonce*agedRate, n.pool.Stats().Executed, "bundles that are %s again", bundlepool.Executed)
	n.release()
	for _, file := range files {
		require.NoError(n.t, os.RemoveAll(file))
		require.NoError(n.t, os.Rename(filepath.Join(aside, filepath.Base(file)), file))
	}
	return took
}
