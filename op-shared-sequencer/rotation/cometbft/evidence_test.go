package cometbft

import (
	"testing"

	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// One honest operator has started from a snapshot. A faulty one stops, and publishes its own double vote from before that.
func TestEvidenceBeforeTheSnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2)
	a, b, restored, faulty := c.ops[0], c.ops[1], c.ops[2], c.ops[3]
	for _, o := range []*operator{a, b, faulty} {
		o.serves(trueLane)
		o.start()
	}
	c.reach(10)
	require.NoError(t, restored.fetch(c.from(a, b), a))
	restored.start()
	c.advance(3)
	faulty.stop()

	twice := faulty.doubleVote(faulty.consensusKey(), 2, a.rotation.app.stores.Blocks.LoadBlockMeta(2).Header.Time)
	require.NoError(t, restored.rotation.node.Load().EvidencePool().AddEvidence(twice), "an error disconnects the peer that sent it")
	require.NoError(t, a.rotation.node.Load().EvidencePool().AddEvidence(twice))
	c.wait("the evidence to be agreed on", func() bool { return len(restored.rotation.Evidence().Votes) > 0 })
	c.awaitTurns(c.running()...)

	s := restored.rotation.app.current()
	require.NoError(t, s.CheckEvidence(c.genesis.Set, types.EvidenceList{twice}))
	require.ErrorContains(t, s.CheckEvidence(c.genesis.Set, types.EvidenceList{twice, twice}), "twice")
	framed := agreed.VoterOf(a.keys.ConsensusKey)
	forged := faulty.doubleVote(faulty.consensusKey(), 2, twice.Timestamp)
	forged.VoteA.ValidatorAddress, forged.VoteB.ValidatorAddress = framed[:], framed[:]
	require.ErrorContains(t, s.CheckEvidence(c.genesis.Set, types.EvidenceList{forged}), "signature", "it needs no old block for that")
}

// An operator with a bond, whose node keeps running, loses its seat by approvals and then by evidence. It stays out until a quorum
// readmits it, and the ledger proves all that.
func TestBarredUntilReadmitted(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 4, 4, atNewest, func(c *cluster) { c.genesis.Params.Registry = common.Address{0x1e} })
	witness, offender, view := c.ops[0], c.ops[3], new(listed)
	view.set(operators.Entry{Operator: offender.member(10), Node: offender.keys.NodeID + "@" + offender.addr})
	for _, o := range c.ops {
		o.prepare = func(_ *fakeMachine, cfg *Config) { cfg.Registry = view }
		o.start()
	}
	b := &ballot{cluster: c}
	b.await("the bond", func(s *operators.Set) bool { return s.Taken() == 1 })
	named := operators.Operator{Address: offender.address()}
	for _, offence := range []func(){
		func() { b.approve(operators.Change{Kind: operators.RemoveOperator, Operator: named}, c.ops[:3]...) },
		func() {
			at := witness.rotation.app.stores.Blocks.LoadBlockMeta(2).Header.Time
			require.NoError(t, witness.rotation.node.Load().EvidencePool().AddEvidence(offender.doubleVote(offender.consensusKey(), 2, at)))
		},
	} {
		c.advance(3)
		offence()
		b.await("its seat to be gone", func(s *operators.Set) bool { return s.TotalPower() == 30 })
		c.advance(5 * int(c.perSlot))
		seat := witness.rotation.Registry().Seats[0]
		require.Zero(t, seat.Power)
		require.Contains(t, seat.Waits, "barred")
		b.approve(operators.Change{Kind: operators.Readmit, Operator: named}, c.ops[:3]...)
		b.await("its claim", func(s *operators.Set) bool { return s.TotalPower() == 40 })
	}
	c.advance(int(c.perSlot))
	c.same()
}
