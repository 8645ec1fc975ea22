package sequencer

// What one operator has confirmed stays where it was confirmed, unless L1 takes it back.

import (
	"fmt"
	"io"
	"math/rand"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable/crashdisk"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/solo"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// logDisk is the disk of the rotation's log. A test changes it while the rotation runs.
type logDisk struct {
	mu   sync.Mutex
	disk *crashdisk.Disk
}

func (d *logDisk) with(f func(disk *crashdisk.Disk) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return f(d.disk)
}

func (d *logDisk) set(f func(disk *crashdisk.Disk)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d.disk)
}

func (d *logDisk) Open(path string) (io.ReadCloser, error) { return d.disk.Open(path) }

func (d *logDisk) Create(path string) (durable.File, error) {
	f := logFile{d: d}
	err := d.with(func(disk *crashdisk.Disk) (err error) {
		f.File, err = disk.Create(path)
		return err
	})
	return f, err
}

func (d *logDisk) Rename(from, to string) error {
	return d.with(func(disk *crashdisk.Disk) error { return disk.Rename(from, to) })
}

func (d *logDisk) Remove(path string) error {
	return d.with(func(disk *crashdisk.Disk) error { return disk.Remove(path) })
}

func (d *logDisk) SyncDir(path string) error {
	return d.with(func(disk *crashdisk.Disk) error { return disk.SyncDir(path) })
}

type logFile struct {
	durable.File
	d *logDisk
}

func (f logFile) Write(p []byte) (n int, err error) {
	f.d.set(func(*crashdisk.Disk) { n, err = f.File.Write(p) })
	return n, err
}

func (f logFile) Sync() error {
	return f.d.with(func(*crashdisk.Disk) error { return f.File.Sync() })
}

// alone is a world whose operator has five subblocks a slot, and the log that the service gives it.
type alone struct {
	*world
	disk   *logDisk
	params *protocol.Params // nil: protocol version 1
}

func newAlone(w *world, seed int64) *alone {
	a := &alone{world: w, disk: &logDisk{disk: crashdisk.New(rand.New(rand.NewSource(seed)))}}
	w.cfg.Subblocks = 5
	w.engineOf = func(c *testChain) engine.Engine { return c.engine } // its chains are not those of a set
	w.rotation = func(m rotation.Machine) (rotation.Rotation, error) {
		if a.params != nil {
			require.NoError(w.t, w.seq.SetParams(*a.params))
		}
		_, last, _ := w.ledger.Last()
		wal, err := solo.OpenLog(a.disk, "log", last, func(err error) error { return err })
		return solo.NewDurable(m, wal, clock.SystemClock, w.log), err
	}
	return a
}

// kill ends the process and its machine: nothing more is written, and what was not synced may be lost.
func (a *alone) kill() {
	a.disk.set(func(d *crashdisk.Disk) { d.Dead = true })
	a.crash()
	a.disk.disk = a.disk.disk.Crashed()
}

// confirm has a bundle and a transaction confirmed in a slot that stays open.
func (a *alone) confirm() (bundle common.Hash, told bundlepool.Status) {
	a.start()
	a.run(5 * time.Second)
	a.runTo(50 * time.Millisecond)
	a.a().sendPlain(1)
	bundle, _, _ = a.crossing(0, a.now()+3)
	a.run(450 * time.Millisecond)
	told = a.status(bundle)
	require.Equal(a.t, bundlepool.Executed, told.State)
	require.Less(a.t, a.a().head().Number, told.Items[0].BlockNumber, "its block is not sealed")
	return bundle, told
}

// checkConfirmed: each block begins with the transactions that the listener was told, in their order.
func (a *alone) checkConfirmed() {
	a.t.Helper()
	a.mu.Lock()
	heard := a.committed
	a.mu.Unlock()
	var openings []sequence.Opening
	for _, c := range heard {
		sub := c.Subblock
		if sub.Index == 0 {
			openings = sub.Openings
		}
		for _, o := range openings {
			chain := a.chain(o.Chain)
			if !a.l1.canonical(o.L1Origin) || o.ParentNumber >= chain.head().Number && sub.Slot >= a.now() {
				continue
			}
			env, err := chain.engine.Payload(bg, chain.ref(o.ParentNumber+1).Hash)
			require.NoError(a.t, err)
			block, told := env.ExecutionPayload.Transactions, sub.Transactions(o.Chain)
			end := int(sub.Result(o.Chain).Transactions)
			require.GreaterOrEqual(a.t, len(block), end, "chain %s lacks subblock %d of slot %d", o.Chain, sub.Index, sub.Slot)
			for i, raw := range told {
				require.Equal(a.t, raw, []byte(block[end-len(told)+i]), "chain %s, subblock %d of slot %d", o.Chain, sub.Index, sub.Slot)
			}
		}
	}
}

func TestConfirmedAlone(t *testing.T) {
	for name, fault := range map[string]func(a *alone){
		"stopped": func(a *alone) {
			a.stop()
			a.disk.disk = crashdisk.New(rand.New(rand.NewSource(1))) // as for a release that does not read the log
			a.run(time.Minute)
			a.start()
		},
		"killed": func(a *alone) {
			a.kill()
			a.run(time.Minute)
			a.start()
		},
		"killed with its engines": func(a *alone) {
			a.kill()
			a.a().engine.Crash(3)
			a.b().engine.Crash(0)
			a.start()
		},
		"killed again before its drivers are ready": func(a *alone) {
			a.kill()
			a.startSequencer()
			a.run(3 * a.cfg.Grace)
			a.kill()
			a.start()
		},
		"killed, and started with other settings": func(a *alone) {
			a.kill()
			a.params = new(protocol.Default())
			a.start()
		},
		"killed, and started on a full disk": func(a *alone) {
			a.kill()
			a.disk.disk.FullFrom = 1
			a.start()
			a.run(10 * time.Second)
			a.disk.set(func(d *crashdisk.Disk) { d.FullFrom = 0 })
		},
		"the ledger's disk is full": func(a *alone) {
			head := a.a().head()
			a.set(func() { a.appendErr = syscall.ENOSPC })
			a.run(10 * time.Second)
			require.Equal(a.t, head, a.a().head())
			a.set(func() { a.appendErr = nil })
		},
		"the log's disk is full": func(a *alone) {
			a.disk.set(func(d *crashdisk.Disk) { d.FullFrom = 1 })
			next := a.goodBundle(1, 0)
			a.run(10 * time.Second)
			require.Equal(a.t, bundlepool.Pending, a.status(next).State, "nothing is confirmed that is not written")
			a.disk.set(func(d *crashdisk.Disk) { d.FullFrom = 0 })
		},
		"a driver resets": func(a *alone) { a.b().reset() },
		"an engine is down for long": func(a *alone) {
			a.b().engine.SetDown(true)
			a.run(3 * a.cfg.Grace)
			a.b().engine.Crash(2)
			a.b().engine.SetDown(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a := newAlone(w, 1)
				bundle, told := a.confirm()
				fault(a)
				require.Equal(t, bundlepool.Executed, w.status(bundle).State, "from the first answer on")
				w.run(15 * time.Second)
				w.runTo(0)
				w.lockstep()
				a.checkConfirmed()
				now := w.status(bundle)
				require.Equal(t, bundlepool.Executed, now.State)
				require.Equal(t, told.Items, now.Items)
			})
		})
	}
}

// L1 takes back the origin of an open slot while its operator is down. The bundle runs again, or ends, on both chains.
func TestConfirmedAloneAndReorged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := newAlone(w, 1)
		w.start()
		w.run(30 * time.Second)
		w.runTo(50 * time.Millisecond)
		bundle, onA, onB := w.crossing(0, w.now()+60)
		w.run(450 * time.Millisecond)
		told, origin := w.status(bundle), w.a().head().L1Origin
		require.Equal(t, bundlepool.Executed, told.State)
		a.kill()
		w.l1.reorg(origin.Number)
		w.start()
		w.run(20 * time.Second)
		w.runTo(0)
		w.lockstep()
		now := w.status(bundle)
		require.Equal(t, bundlepool.Executed, now.State)
		require.NotZero(t, now.Undone)
		require.Equal(t, now.Items[0].BlockNumber, w.a().includes(onA))
		require.Equal(t, now.Items[2].BlockNumber, w.b().includes(onB))
		require.True(t, w.l1.canonical(w.a().ref(told.Items[0].BlockNumber).L1Origin))
	})
}

// The faults of TestChaos but for L1's, and a machine that dies in any operation of the log's disk.
func TestConfirmedAloneInChaos(t *testing.T) {
	for _, seed := range testflags.Seeds(4) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a := newAlone(w, seed)
				if seed%2 == 0 {
					a.params = new(protocol.Default())
					a.params.Subblocks = 5
				}
				s := &storm{t: t, world: w, rng: rand.New(rand.NewSource(seed))}
				w.start()
				w.run(3 * time.Second)
				for range 200 {
					s.due()
					a.disturb(s)
					w.run(s.some(500 * time.Millisecond))
				}
				s.calmDown()
				w.runTo(0)
				w.lockstep()
				a.checkConfirmed()
				s.checkBundles()
			})
		})
	}
}

func (a *alone) disturb(s *storm) {
	switch c, n := s.anyChain(), s.rng.Intn(100); {
	case n < 40:
		s.send()
	case n < 65:
		c.sendPlain(1 + s.rng.Intn(3))
	case n < 68:
		s.goBack(c)
	case n < 76:
		unavailable(c, engineCalls[s.rng.Intn(len(engineCalls))], 1+s.rng.Intn(4))
	case n < 79:
		c.engine.Crash(s.rng.Intn(8))
	case n < 80:
		s.takeEngineDown(c)
	case n < 81:
		s.closeNode(c)
	case n < 83:
		s.switchOff(c)
	case n < 86:
		a.set(func() { a.appendErr = syscall.ENOSPC })
		s.after(s.some(2*time.Second), func() { a.set(func() { a.appendErr = nil }) })
	case n < 88:
		a.disk.set(func(d *crashdisk.Disk) { d.FullFrom = d.Ops + 1 + s.rng.Intn(6) })
		s.after(s.some(2*time.Second), func() { a.disk.set(func(d *crashdisk.Disk) { d.FullFrom = 0 }) })
	case n < 90:
		s.restart()
	case n < 97:
		a.disk.set(func(d *crashdisk.Disk) { d.CrashAt = d.Ops + 1 + s.rng.Intn(10) })
		a.run(500 * time.Millisecond)
		a.kill()
		a.start()
	}
}
