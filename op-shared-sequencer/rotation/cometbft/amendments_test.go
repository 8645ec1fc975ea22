package cometbft

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func atNewest(c *cluster) { c.genesis.Params = protocol.Default() }

func atVersion2(c *cluster) {
	atNewest(c)
	c.genesis.Params.Version = protocol.V2
}

func (c *cluster) amendment(revision uint64, assignments ...string) operators.Change {
	p, err := protocol.Default().With(assignments...)
	require.NoError(c.t, err)
	if c.genesis.Params.Agreed() { // another version would take every operator's approval
		p.Version = c.genesis.Params.Version
	}
	return operators.Change{Kind: operators.Amend, Expiry: 100_000, Amendment: operators.Amendment{Revision: revision, Params: p}}
}

func (o *operator) approval(change operators.Change) *operators.SignedChange {
	signed, err := operators.SignChange(o.genesis.ID(), change, o.key)
	require.NoError(o.t, err)
	return signed
}

func (c *cluster) awaitRevision(n uint64) {
	c.t.Helper()
	c.wait("the amendment", func() bool {
		return !slices.ContainsFunc(c.running(), func(o *operator) bool { return o.rotation.Protocol().Revision != n })
	})
}

// A new version waits for every operator's approval and program. Later amendments need a quorum. An operator that was away
// follows both from the blocks.
func TestAmendments(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, leisurely)
	for _, o := range c.ops {
		o.prepare = func(_ *fakeMachine, cfg *Config) {
			cfg.Program = "release of " + o.name
			cfg.Settings = protocol.Settings{{Name: "refunds", Value: o.name}}
		}
	}
	c.start()
	c.advance(3)
	first, last := c.ops[0], c.ops[3]
	waitsFor := func(unapproved, unready int) {
		t.Helper()
		c.wait("who is missing", func() bool {
			return !slices.ContainsFunc(c.running(), func(o *operator) bool {
				a := o.rotation.Protocol().Amendments
				return len(a) != 1 || len(a[0].Unapproved) != unapproved || len(a[0].Unready) != unready
			})
		})
		c.advance(4 * int(c.perSlot))
		a := first.rotation.Protocol().Amendments
		require.Len(t, a, 1)
		require.Equal(t, []operators.Operator{last.member(10)}, append(a[0].Unapproved, a[0].Unready...))
	}
	raise := c.amendment(1)
	for _, o := range c.ops[:3] {
		require.NoError(t, o.rotation.SubmitChange(o.approval(raise)))
	}
	require.ErrorIs(t, first.rotation.SubmitChange(first.approval(raise)), ErrKnown)
	waitsFor(1, 0)
	for _, o := range first.rotation.Protocol().Operators {
		require.Equal(t, "release of "+o.Name, o.Program)
	}

	last.stop()
	c.wait("its connections to end", func() bool {
		return !slices.ContainsFunc(c.running(), func(o *operator) bool { return len(o.rotation.Protocol().Operators) != 3 })
	})
	require.NoError(t, first.rotation.SubmitChange(last.approval(raise)))
	waitsFor(0, 1)
	answers, err := Survey(context.Background(), FetchConfig{Genesis: c.genesis, Peers: last.peers}, last.dir)
	require.NoError(t, err)
	require.Len(t, answers, 3)
	for i, a := range answers {
		require.NoError(t, a.Err)
		require.Equal(t, c.ops[i].address(), a.Operator)
		require.Equal(t, protocol.Settings{{Name: "refunds", Value: c.ops[i].name}}, a.Settings)
	}
	last.start()
	c.awaitRevision(1)
	require.Empty(t, first.rotation.Protocol().Amendments)

	last.stop()
	refunds := c.amendment(2, "refunds=backrun-rebate")
	for _, o := range c.ops[:3] {
		require.NoError(t, first.rotation.SubmitChange(o.approval(refunds)))
	}
	c.awaitRevision(2)
	back := c.amendment(3)
	require.NoError(t, first.rotation.SubmitChange(first.approval(back)))
	last.start()
	c.awaitRevision(2)
	c.wait("the approval that came too early for it", func() bool { return len(last.rotation.Protocol().Amendments) == 1 })
	c.advance(2 * int(c.perSlot))
	require.Equal(t, &refunds.Amendment.Params, last.machine.params.Load())
	c.same()
	order, _ := last.machine.history()
	at := slices.IndexFunc(order, func(s *sequence.Subblock) bool { return s.Version == protocol.Highest() })
	require.Zero(t, order[at].Index, "it begins with a slot")
	require.False(t, slices.ContainsFunc(order[at:], func(s *sequence.Subblock) bool { return s.Version != protocol.Highest() }))
}

// With as many subblocks as operators, one of them can seal every slot.
func TestOneOperatorCannotWithholdAnAmendment(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2)
	c.perSlot = 100
	for _, o := range c.ops[:3] {
		o.prepare = func(m *fakeMachine, cfg *Config) { cfg.OnRatifiable = m.sealAtOnce.Store }
	}
	c.ops[3].prepare = func(m *fakeMachine, cfg *Config) {
		m.sealAtOnce.Store(true)
		cfg.intercept = func(_ uint64, txs [][]byte) [][]byte {
			if len(txs) == 0 {
				return nil
			}
			s, _ := operators.DecodeSignedSubblock(txs[0], operators.DefaultLimits)
			s.Ratification = nil
			return [][]byte{s.Encode()}
		}
	}
	c.start()
	c.advance(4)
	change := c.amendment(1, "subblocks-per-slot=2")
	for _, o := range c.ops[:3] {
		require.NoError(t, o.rotation.SubmitChange(o.approval(change)))
	}
	c.awaitRevision(1)
	c.advance(1)
	require.False(t, c.ops[0].machine.sealAtOnce.Load())
}

// In version 1 the set halts for good when every leader has signed something that the others refuse.
func TestRefusedLeadersBuildAnew(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2)
	const height = 5
	for _, o := range c.ops {
		o.prepare = func(m *fakeMachine, _ *Config) {
			turns := 0
			m.onPropose = func(_ context.Context, h int) error {
				if h == height {
					turns++
				}
				m.mu.Lock()
				defer m.mu.Unlock()
				m.content = []byte{byte(turns)}
				return nil
			}
			m.onVerify = func(_ context.Context, sub *sequence.Subblock) error {
				if m.height()+1 == height && sub.Steps[0].Transactions[0][21] < 2 {
					return errors.New("of a first turn")
				}
				return nil
			}
		}
	}
	c.start()
	c.reach(height + 2*int(c.perSlot))
	c.same()
	for _, o := range c.ops {
		require.Empty(t, o.rotation.Evidence().Subblocks)
	}
}

func TestLiesAboutVersion2(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2)
	liar := c.ops[3]
	var lie atomic.Pointer[func(*operators.SignedSubblock)]
	seen := newCounts()
	for _, o := range c.ops {
		o.prepare = func(_ *fakeMachine, cfg *Config) {
			cfg.Timeouts.Misses = 1000
			if o == c.ops[0] {
				cfg.Metrics = seen
			}
			if o != liar {
				return
			}
			cfg.intercept = func(_ uint64, txs [][]byte) [][]byte {
				change := lie.Load()
				if change == nil || len(txs) == 0 {
					return txs
				}
				s, _ := operators.DecodeSignedSubblock(txs[0], operators.DefaultLimits)
				(*change)(s)
				again, _ := operators.SignRound(c.genesis.ID(), s.Height, s.Round, s.Subblock, liar.key)
				again.Ratification = s.Ratification
				return [][]byte{again.Encode()}
			}
		}
	}
	c.start()
	c.advance(2)
	own := liar.approval(c.amendment(1, "subblocks-per-slot=20"))
	for reason, change := range map[string]func(*operators.SignedSubblock){
		RejectHeight:    func(s *operators.SignedSubblock) { s.Round += 4 },
		RejectMalformed: func(s *operators.SignedSubblock) { s.Subblock.Version, s.Round = 0, 0 },
		RejectChange: func(s *operators.SignedSubblock) {
			if s.Subblock.Last() {
				s.Ratification = &operators.Ratification{Change: own.Change, Signatures: []operators.Signature{own.Signature}}
			}
		},
	} {
		lie.Store(&change)
		c.wait("a rejection for "+reason, func() bool { return seen.of(reason) > 0 })
	}
	c.advance(3)
	require.Zero(t, c.ops[0].rotation.Protocol().Revision)
	c.same()
}

func TestApprovalsOfAmendmentsAreBounded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, 2)
	o := c.ops[0]
	o.open()
	change := c.amendment(1)
	// On the old channel it would get this node disconnected by peers that cannot read it.
	require.ErrorIs(t, o.handle(gossip.Change, o.approval(change).Encode()), ErrGarbage)
	require.ErrorIs(t, o.handle(gossip.Amendment, []byte("of version 3")), ErrNotNow)
	for range 16 {
		change.Nonce++
		require.NoError(t, o.handle(gossip.Amendment, o.approval(change).Encode()))
	}
	change.Nonce++
	require.ErrorIs(t, o.rotation.SubmitChange(o.approval(change)), operators.ErrLimit)
	require.NoError(t, o.rotation.SubmitChange(c.ops[1].approval(change)))
}
