package cometbft

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// listed is one node's view of a registry.
type listed struct {
	mu      sync.Mutex
	entries []operators.Entry
}

func (l *listed) Follow(common.Address, uint64) {}

func (l *listed) Final(registry common.Address, taken uint64) ([]operators.Entry, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if registry == (common.Address{}) || taken >= uint64(len(l.entries)) {
		return nil, 0
	}
	return l.entries[taken:], len(l.entries[taken:])
}

func (l *listed) set(entries ...operators.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = entries
}

// A set adopts a registry. An operator cannot make up entries, and L1 nodes that lag stop nothing. A joiner that no configuration
// names gets in, and gets power once it is ready. A node without L1 follows it all from the blocks.
func TestRegistry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, 4, atVersion2, leisurely)
	members, joiner := c.ops[:4], c.ops[4]
	views, seen := make([]listed, len(members)), newCounts()
	for i, o := range members {
		o.peers = o.peers[:len(members)-1]
		o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.Registry, cfg.Metrics = &views[i], seen }
		o.start()
	}
	adopt := c.amendment(1, "registry="+common.Address{0x1e}.Hex())
	for _, o := range members[:3] {
		require.NoError(t, members[0].rotation.SubmitChange(o.approval(adopt)))
	}
	c.awaitRevision(1)
	b := &ballot{cluster: c}

	joins := operators.Entry{Operator: joiner.member(10), Node: joiner.keys.NodeID + "@" + joiner.addr}
	views[0].set(operators.Entry{Operator: operators.Operator{Address: members[3].address()}})
	views[1].set(joins)
	views[2].set(joins)
	c.wait("votes against both", func() bool { return seen.of(RejectChange) > 3 })
	c.advance(2 * int(c.perSlot))
	require.Zero(t, members[0].rotation.Operators().Taken())

	views[3].set(joins)
	b.await("the entry", func(s *operators.Set) bool { return s.Taken() == 1 })
	views[0].set(joins)
	var ready atomic.Bool
	joiner.prepare = func(m *fakeMachine, _ *Config) {
		m.readyFor = func() []sequence.ChainID {
			if ready.Load() {
				return []sequence.ChainID{901, 902}
			}
			return []sequence.ChainID{901}
		}
	}
	joiner.start()
	c.wait("the joiner to follow", func() bool { return joiner.rotation.phase() == voting })
	c.advance(2 * int(c.perSlot))
	seat := members[1].rotation.Registry().Seats[0]
	require.Zero(t, seat.Power)
	require.Contains(t, seat.Waits, "catch up on all chains")

	ready.Store(true)
	b.await("the seat", func(s *operators.Set) bool { return s.TotalPower() == 50 })
	c.awaitTurns(joiner)
	members[3].stop() // the standing survives a restart, or its votes would be refused
	members[3].start()

	for i := range views {
		views[i].set(joins, operators.Entry{Operator: operators.Operator{Address: joiner.address()}})
	}
	var last *client.CertifiedStanding
	c.wait("the certified removal", func() bool {
		last = members[3].rotation.Registry().Certified
		return last != nil && last.Standing.Entries == 2 && len(last.Certificate.Signers.Members) == 4
	})
	require.Equal(t, last.Standing.Hash(), last.Certificate.Statement.Extension)
	joiner.stop()
	c.advance(2)
	require.NoError(t, members[1].certified(1).Check(&last.Certificate))
	require.Len(t, last.Standing.Work, 5)
	require.False(t, slices.ContainsFunc(last.Standing.Work, func(w client.Work) bool { return w.Points == 0 }), "%+v", last.Standing.Work)
	c.wait("the node to be shut out", func() bool { return !members[1].rotation.app.peers.Admits(p2p.ID(joiner.keys.NodeID)) })
	c.same()
}

// A set of four moves to a second registry, and replaces an operator's keys, while another operator is down.
func TestMoveAndReplaceKeysWithOneDown(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 5, 4, atNewest, leisurely)
	members, successor := c.ops[:4], c.ops[4]
	old, view := members[2], new(listed)
	entry := func(o *operator) operators.Entry {
		return operators.Entry{Operator: o.member(10), Node: o.keys.NodeID + "@" + o.addr}
	}
	for _, o := range members {
		o.peers = o.peers[:len(members)-1]
		o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.Registry = view }
		o.start()
	}
	amend := func(revision uint64, assignments ...string) {
		change := c.amendment(revision, assignments...)
		for _, o := range members[:3] {
			require.NoError(t, members[0].rotation.SubmitChange(o.approval(change)))
		}
		c.awaitRevision(revision)
	}
	b := &ballot{cluster: c}
	view.set(entry(old))
	amend(1, "registry="+common.Address{0x1e}.Hex())
	b.await("the entry", func(s *operators.Set) bool { return s.Taken() == 1 })
	members[3].stop()
	view.set()
	amend(2, "registry="+common.Address{0x2e}.Hex(), "registry-version=2")
	require.Equal(t, entry(old).Node, members[0].rotation.Registry().Seats[0].Node)

	next := entry(successor)
	next.Operator.Name = entry(old).Operator.Name
	names := operators.Operator{Address: old.address(), ConsensusKey: operators.ConsensusKey(common.BytesToHash(next.Operator.Address[:]))}
	view.set(entry(old), operators.Entry{Operator: names}, next)
	b.await("the entries", func(s *operators.Set) bool { return s.Taken() == 3 })
	c.advance(2 * int(c.perSlot))
	successor.start()
	var last *client.CertifiedStanding
	c.wait("a certificate of the successor's epoch", func() bool {
		last = members[0].rotation.Registry().Certified
		return last != nil && last.Certificate.Signers.Epoch == 1
	})
	old.stop()
	c.advance(2 * int(c.perSlot))
	require.Len(t, last.Certificate.Signers.Members, 4)
	require.Contains(t, last.Certificate.Signers.Members, client.Signer{Address: successor.address(), Power: 10})
	time, timed := stamp.Time(last.Certificate.Statement.Extension)
	require.True(t, timed)
	require.Equal(t, stamp.Make(time, last.Standing.Hash()), last.Certificate.Statement.Extension)
	c.same()
}
