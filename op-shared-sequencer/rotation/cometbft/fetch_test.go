package cometbft

import (
	"bytes"
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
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
var trueLane = bytes.Repeat([]byte("lane"), pageBytes/80)

// serves gives the operator a real ledger, whose slots have this state of the lane.
func (o *operator) serves(lane []byte) (led *ledger.Ledger, behind *atomic.Bool) {
	led = o.newLedger()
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
	return led, behind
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
	c := newCluster(t, 4, 4)
	c.patient = 3 * patience
	liar, a, b, absent := c.ops[0], c.ops[1], c.ops[2], c.ops[3]
	liar.serves(bytes.ToUpper(trueLane))
	_, current := a.serves(trueLane)
	b.serves(trueLane)
	_, behind := absent.serves(trueLane)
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
	small.MaxBytes = pageBytes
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

// Whatever a peer changes or cuts off in its answers is refused, or makes no difference.
func TestDamagedAnswers(t *testing.T) {
	c := newCluster(t, 1, 1)
	o := c.ops[0]
	led, _ := o.serves([]byte("lane"))
	o.start()
	c.reach(7)
	_, block, err := loadBlock(o.rotation.stores.open["blockstore"], 6)
	require.NoError(t, err)
	o.stop()
	digest, content, err := readPage(led, 1, 6)
	require.NoError(t, err)
	require.LessOrEqual(t, uint64(len(content)), digest.Limit)
	records, err := decodePage(content, digest.Hash, NewAuditor(c.genesis))
	require.NoError(t, err)
	good, err := newCheckpoint(records[1].Agreement, block)
	require.NoError(t, err)
	_, err = newCheckpoint(records[0].Agreement, block)
	require.ErrorContains(t, err, "agreed is")

	rng := rand.New(rand.NewPCG(1, 2))
	damage := func(data []byte, try func(damaged []byte)) {
		for i := 0; i < len(data); i += 1 + rng.IntN(4) {
			try(data[:i])
			flipped := slices.Clone(data)
			flipped[i] ^= 1 << rng.IntN(8)
			try(flipped)
		}
	}
	damage(content, func(damaged []byte) {
		if got, err := decodePage(damaged, digest.Hash, NewAuditor(c.genesis)); err == nil {
			require.Equal(t, records, got)
		}
	})
	damage(block, func(damaged []byte) {
		if got, err := newCheckpoint(records[1].Agreement, damaged); err == nil {
			require.Equal(t, good.parts.Header(), got.parts.Header())
			require.Equal(t, good.votes.ToProto(), got.votes.ToProto())
		}
	})
}

func TestPruned(t *testing.T) {
	says := func(bases ...uint64) bool {
		var answers [][]byte
		for _, base := range bases {
			answers = append(answers, rlp.AppendUint64(nil, base))
		}
		return pruned(10, answers)
	}
	require.False(t, says())
	require.False(t, says(10, 10, 999))
	require.True(t, says(11, 11, 0))
}

// An operator votes twice at a height before another node's snapshot. That node cannot verify the evidence,
// so it does not vote for it, and follows when the set agrees on it.
func TestEvidenceBeforeTheSnapshot(t *testing.T) {
	c := newCluster(t, 2, 1)
	o, fresh := c.ops[0], c.ops[1]
	o.serves(trueLane)
	o.start()
	c.reach(7)
	require.NoError(t, fresh.fetch(c.from(o), o))

	const height = 2
	at := o.rotation.stores.blocks.LoadBlockMeta(height).Header.Time
	twice, err := types.NewMockDuplicateVoteEvidenceWithValidator(height, at, types.MockPV{PrivKey: o.rotation.votes.Key.PrivKey}, c.genesis.Set)
	require.NoError(t, err)
	require.NoError(t, o.rotation.node.Load().EvidencePool().AddEvidence(twice))
	c.wait("the set agrees on the evidence", func() bool { return len(o.rotation.Evidence().Votes) > 0 })

	fresh.open()
	refused := fresh.rotation.app.check(fresh.rotation.app.current(), &abci.RequestProcessProposal{Txs: [][]byte{{}}, Misbehavior: twice.ABCI()})
	require.ErrorContains(t, refused.err, "evidence")
	require.NoError(t, fresh.rotation.Start(context.Background()))
	c.advance(3)
	require.NotEmpty(t, fresh.rotation.Evidence().Votes)
	other, err := types.NewMockDuplicateVoteEvidence(height, at, c.genesis.Set)
	require.NoError(t, err)
	require.NoError(t, fresh.rotation.node.Load().EvidencePool().AddEvidence(other), "an error disconnects the peer that sent it")
}
