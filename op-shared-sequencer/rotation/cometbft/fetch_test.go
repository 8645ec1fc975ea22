package cometbft

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func (c *cluster) newLedger() *ledger.Ledger {
	led, err := ledger.Open(c.t.TempDir(), testflags.Log(c.t))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { led.Close() })
	return led
}

const testSafeSlot = 2

// trueLane is large, so that some dozen slots need several pages.
var trueLane = bytes.Repeat([]byte("lane"), 1<<20/80)

// serves gives the operator a real ledger, whose slots have this state of the lane.
func (o *operator) serves(lane []byte) (behind *atomic.Bool) {
	led := o.newLedger()
	behind = new(atomic.Bool)
	o.prepare = func(m *fakeMachine, cfg *Config) {
		cfg.Ledger = led
		cfg.OnBehind = behind.Store
		cfg.SafeSlot = func() (sequence.Slot, bool) { return testSafeSlot, true }
		m.afterward = func(sub *sequence.Subblock, _ int) error {
			if !sub.Last() {
				return nil
			}
			return led.Append(context.Background(), &ledger.Record{Subblocks: m.ledger.slots[m.ledger.len()-1], Agreement: m.Agreed(), Lane: lane})
		}
	}
	return behind
}

// hasty is a clock without pauses between attempts.
type hasty struct{ clock.Clock }

func (hasty) SleepCtx(ctx context.Context, _ time.Duration) error { return ctx.Err() }

func (c *cluster) from(peers ...*operator) FetchConfig {
	cfg := FetchConfig{Genesis: c.genesis, MaxBytes: 1 << 30, Log: testflags.Log(c.t)}
	for _, p := range peers {
		cfg.Peers = append(cfg.Peers, p.keys.NodeID+"@"+p.addr)
	}
	return cfg
}

// fetch gives a stopped operator a snapshot. The fake machine needs all slots: the safe ones come from
// another operator, as blocks would from L1.
func (o *operator) fetch(cfg FetchConfig, l1 *operator) error {
	o.t.Helper()
	led := o.newLedger()
	to := o.t.TempDir()
	if err := Fetch(o.t.Context(), cfg, o.dir, (&fakeMachine{ledger: o.ledger}).Agreed(), led, to); err != nil {
		return err
	}
	o.ledger = l1.ledger.copy()
	o.ledger.forget(o.ledger.len() - testSafeSlot + 1)
	for r, err := range led.Slots(0) {
		require.NoError(o.t, err)
		require.True(o.t, bytes.Equal(trueLane, r.Lane), "the lane of slot %d", r.Slot())
		o.ledger.slots = append(o.ledger.slots, r.Subblocks)
		o.ledger.agreed = append(o.ledger.agreed, r.Agreement)
	}
	for _, dir := range SharedDirs() {
		require.NoError(o.t, os.RemoveAll(filepath.Join(o.dir, dir)))
		require.NoError(o.t, os.Rename(filepath.Join(to, dir), filepath.Join(o.dir, dir)))
	}
	return nil
}

// An operator comes back after the others have pruned. One of them forges the lane, which no app hash
// covers, and then halts the set by leaving.
func TestComeBack(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 4, 4)
	liar, a, b, absent := c.ops[0], c.ops[1], c.ops[2], c.ops[3]
	liar.serves(bytes.ToUpper(trueLane))
	current := a.serves(trueLane)
	b.serves(trueLane)
	behind := absent.serves(trueLane)
	var keepFrom atomic.Uint64
	for _, o := range c.ops {
		serve := o.prepare
		o.prepare = func(m *fakeMachine, cfg *Config) {
			serve(m, cfg)
			cfg.KeepHeights = 20
			cfg.Retain = keepFrom.Load
		}
	}
	c.start()
	c.reach(4)
	absent.stop()
	keepFrom.Store(uint64(absent.machine.height() + 10))
	c.reach((c.top()+30)/retainEvery*retainEvery + retainEvery + 1)
	c.slowDown()
	absent.start()
	c.wait("it says that it is too far behind", behind.Load)
	absent.stop()

	few := c.from(liar, a)
	few.Clock = hasty{clock.SystemClock}
	require.ErrorIs(t, absent.fetch(few, a), ErrTooFew)
	small := c.from(a, b)
	small.MaxBytes = 1 << 20
	require.ErrorIs(t, absent.fetch(small, a), ErrTooLarge)
	require.NoError(t, absent.fetch(c.from(liar, a, b), a))

	absent.ledger = &memLedger{} // it loses that, and fetches again from a set that stands
	liar.stop()
	c.wait("the set halts", func() bool { return a.rotation.Status().Quorum.Lost && a.machine.height() == b.machine.height() })
	require.NoError(t, absent.fetch(c.from(liar, a, b), a))
	require.ErrorIs(t, absent.fetch(c.from(a, b), a), ErrNotBehind)
	absent.start()
	c.advance(8)
	absent.sameVotersAsLibrary()
	c.same()
	require.False(t, current.Load())
	require.Empty(t, a.rotation.Evidence().Votes)
	require.Empty(t, a.rotation.Evidence().Subblocks)
}

// A new operator knows the genesis only, and none of its peers is a founder.
func TestFetchAfterChanges(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 1, leisurely)
	founder, a, b, fresh := c.ops[0], c.ops[1], c.ops[2], c.ops[3]
	for _, o := range c.ops[:3] {
		o.serves(trueLane)
		o.start()
	}
	c.reach(7)
	vote := &ballot{cluster: c}
	for _, o := range []*operator{a, b} {
		vote.approve(operators.Change{Kind: operators.AddOperator, Operator: o.member(3)}, founder)
		c.wait("an operator joins", func() bool { _, ok := founder.rotation.Operators().Operator(o.address()); return ok })
	}
	c.advance(1)
	cfg := c.from(a, b)
	err := fresh.fetch(cfg, a)
	require.ErrorIs(t, err, ErrUntrusted)
	require.ErrorContains(t, err, b.address().Hex()+" power 3")
	cfg.Trust = common.HexToHash(regexp.MustCompile("0x[0-9a-f]{64}").FindString(err.Error()))
	require.NoError(t, fresh.fetch(cfg, a))

	fresh.ledger = &memLedger{}
	require.NoError(t, fresh.fetch(c.from(founder, a), a), "the founder vouches for the set")
	fresh.start()
	c.advance(4)
	fresh.sameVotersAsLibrary()
	c.same()
}
