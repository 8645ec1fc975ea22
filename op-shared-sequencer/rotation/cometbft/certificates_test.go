package cometbft

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func (c *cluster) firstTrust() client.Trust {
	first := certify.FirstSigners(operators.NewSet(c.genesis))
	return first.Trust(c.genesis.ID())
}

// certified checks the operator's certificates from a height on, with nothing but the genesis. It returns the last trust.
func (o *operator) certified(from int) client.Trust {
	o.t.Helper()
	newest, _, _ := o.rotation.Certified()
	order, _ := o.machine.history()
	require.Less(o.t, from, int(newest))
	trust := o.firstTrust()
	for height := uint64(from); height <= newest; height++ {
		c, err := o.rotation.Certificate(height)
		require.NoError(o.t, err, "%s: height %d", o.name, height)
		for trust.Epoch < c.Signers.Epoch {
			h, err := o.rotation.HandOver(uint64(trust.Epoch))
			require.NoError(o.t, err, "%s: epoch %d", o.name, trust.Epoch)
			trust, err = trust.Follow([]client.Certificate{*h})
			require.NoError(o.t, err)
		}
		require.NoError(o.t, trust.Check(c), o.name)
		require.EqualValues(o.t, height, c.Statement.Height)
		require.Equal(o.t, order[height-1].Hash(), c.Statement.Subblock)
	}
	return trust
}

// Every height has a certificate at every node, while an operator joins by block sync, leaves, and comes back with
// another key. An operator that returns by a snapshot ends a halt at once, and gets the hand-overs that it has lost.
func TestCertificatesAcrossChanges(t *testing.T) {
	testflags.Long(t)
	t.Parallel()
	c := newCluster(t, 4, 3, atVersion2, leisurely)
	members, joiner := c.ops[:3], c.ops[3]
	for _, o := range members {
		o.serves(trueLane)
		o.start()
	}
	c.advance(4)
	joiner.start()
	b := &ballot{cluster: c}
	change := func(kind operators.Kind, o operators.Operator) {
		b.approve(operators.Change{Kind: kind, Operator: o}, members...)
		b.await("the change", func(s *operators.Set) bool {
			_, ok := s.Operator(o.Address)
			return ok == (kind == operators.AddOperator)
		})
		c.advance(3)
	}
	change(operators.AddOperator, joiner.member(10))
	change(operators.RemoveOperator, operators.Operator{Address: joiner.address()})
	require.EqualValues(t, 2, joiner.certified(1).Epoch)

	joiner.stop()
	joiner.key, _ = crypto.GenerateKey()
	for _, file := range []string{signing.SignerStateFile, operators.SignStateLock(signing.SignerStateFile)} {
		require.NoError(t, os.Remove(filepath.Join(joiner.dir, file)))
	}
	change(operators.AddOperator, joiner.member(10))
	c.advance(int(c.perSlot))
	for _, o := range members {
		require.EqualValues(t, 3, o.certified(1).Epoch)
	}

	members[0].stop()
	a := members[1]
	c.wait("the set halts", func() bool {
		return a.rotation.Status().Quorum.Lost && a.machine.height() == members[2].machine.height()
	})
	require.NoError(t, joiner.fetch(c.from(members[1:]...), a))
	from := joiner.ledger.len() * int(c.perSlot)
	joiner.start()
	c.advance(4)
	c.wait("the first hand-over", func() bool { _, err := joiner.rotation.HandOver(0); return err == nil })
	require.EqualValues(t, 3, joiner.certified(from).Epoch)
	_, err := joiner.rotation.Certificate(1)
	require.ErrorIs(t, err, ErrNoCertificate)
	c.same()
}

// A set of one needs its own signature for every height, so any statement that a restart lost would halt it.
func TestCertificatesAcrossRestarts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	o := c.ops[0]
	o.start()
	c.advance(2)
	_, _, ok := o.rotation.Certified()
	require.False(t, ok)
	require.NoError(t, o.rotation.SubmitChange(o.approval(c.amendment(1))))
	c.awaitRevision(1)
	c.advance(3)
	order, _ := o.machine.history()
	first := 1 + slices.IndexFunc(order, func(s *sequence.Subblock) bool { return s.Version == protocol.Highest() })
	_, err := o.rotation.Certificate(uint64(first - 1))
	require.ErrorIs(t, err, ErrNoCertificate)
	signed, err := o.rotation.Certificate(uint64(first))
	require.NoError(t, err)
	o.stop()

	boom := errors.New("killed here")
	for index := range c.perSlot {
		o.prepare = func(m *fakeMachine, _ *Config) {
			after := m.height() + int(c.perSlot)
			m.afterward = func(s *sequence.Subblock, h int) error { return failAt(s.Index == index && h > after, boom) }
		}
		o.start()
		require.ErrorIs(t, o.waitFatal(), boom)
		o.stop()
	}
	top := o.machine.height()
	o.ledger.forget(o.ledger.len()) // it repeats all heights
	o.prepare = nil
	o.start()
	c.reach(top + 3)
	o.certified(first)
	again, err := o.rotation.Certificate(uint64(first))
	require.NoError(t, err)
	require.Equal(t, signed, again)
}

// A node without its operator key stays out of the votes, and neither ends nor hinders the others.
func TestVoterWithoutOperatorKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2)
	keyless := c.ops[3]
	keyless.prepare = func(_ *fakeMachine, cfg *Config) { cfg.OperatorKey = nil }
	c.start()
	c.advance(6)
	keyless.certified(1)
	require.Empty(t, keyless.fatal)
}

func TestSignaturesInVotes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atVersion2)
	o, peer := c.ops[0], c.ops[1]
	o.open()
	a, s := o.rotation.app, o.rotation.app.current()
	stateAt := func(height uint64) *certify.State {
		return (*certify.State)(nil).Next(height, &operators.SignedSubblock{Subblock: o.machine.make(0)}, s.Set, s.Set)
	}
	s.Height, s.Stated = 1, stateAt(1)
	vote := func(by *operator, of *certify.State) []byte {
		signature, err := certify.NewCollector(of).Sign(keys.Local(by.key))
		require.NoError(t, err)
		return agreed.Extension{Signature: signature}.Encode(protocol.V2)
	}
	verdict := func(data []byte) abci.ResponseVerifyVoteExtension_VerifyStatus {
		from := agreed.VoterOf(peer.keys.ConsensusKey)
		r, err := a.VerifyVoteExtension(context.Background(), &abci.RequestVerifyVoteExtension{Height: 2, ValidatorAddress: from[:], VoteExtension: data})
		require.NoError(t, err)
		return r.Status
	}
	require.Equal(t, abci.ResponseVerifyVoteExtension_ACCEPT, verdict(vote(peer, s.Stated)))
	for name, data := range map[string][]byte{
		"none": agreed.Extension{}.Encode(protocol.V2), "short": agreed.Extension{Signature: []byte{1}}.Encode(protocol.V2),
		"another operator's": vote(o, s.Stated), "of another height": vote(peer, stateAt(2)),
	} {
		require.Equal(t, abci.ResponseVerifyVoteExtension_REJECT, verdict(data), name)
	}

	// Votes from a block sync are checked before they count.
	synced := func(of *certify.State) {
		_, _ = a.readVote(a.voteRules(), a.keys.Self, vote(o, s.Stated))
		for _, by := range c.ops[2:] {
			_, _ = a.readVote(a.voteRules(), agreed.VoterOf(by.keys.ConsensusKey), vote(by, of))
		}
		a.certificates.Certify(s)
	}
	synced(stateAt(2))
	_, err := o.rotation.Certificate(1)
	require.ErrorIs(t, err, ErrNoCertificate)
	synced(s.Stated)
	got, err := o.rotation.Certificate(1)
	require.NoError(t, err)
	require.NoError(t, c.firstTrust().Check(got))
	require.Len(t, got.Signatures, 3)
}

func TestForgedHandOvers(t *testing.T) {
	t.Parallel()
	c, other := newCluster(t, 1, 1, atVersion2), newCluster(t, 1, 1, atVersion2)
	o := c.ops[0]
	o.open()
	s := o.rotation.app.current()
	signed := &operators.SignedSubblock{Subblock: o.machine.make(0)}
	ours, theirs := s.Set, operators.NewSet(other.genesis)
	message := func(st *certify.State, by *operator) []byte {
		st.Statement.Set = ours.ID()
		collected := certify.NewCollector(st)
		_, err := collected.Sign(keys.Local(by.key))
		require.NoError(t, err)
		data, err := rlp.EncodeToBytes(collected.Certificate())
		require.NoError(t, err)
		return data
	}
	var none *certify.State
	last := none.Next(1, signed, ours, theirs)
	require.ErrorIs(t, o.handle(gossip.HandOver, message(last, o)), ErrNotNow)
	s.Stated = last.Next(2, signed, theirs, theirs)
	require.ErrorIs(t, o.handle(gossip.HandOver, []byte{1}), ErrGarbage)
	require.ErrorIs(t, o.handle(gossip.HandOver, message(none.Next(1, signed, theirs, ours), other.ops[0])), client.ErrUnproven)
	elsewhere := none.Next(1, signed, ours, theirs)
	elsewhere.Statement.Next[0]++
	require.ErrorContains(t, o.handle(gossip.HandOver, message(elsewhere, o)), "other signers")
	require.NoError(t, o.handle(gossip.HandOver, message(last, o)))
	require.ErrorIs(t, o.handle(gossip.HandOver, message(last, o)), ErrKnown)
}

// Three of four signatures are too few for the second verifier if one of them has no bond.
func TestLateSignatures(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4, atNewest)
	after := operators.NewSet(newCluster(t, 1, 1, atNewest).genesis)
	var stated *certify.State
	for _, o := range c.ops {
		o.open()
		s := o.rotation.app.current()
		if stated == nil {
			stated = stated.Next(1, &operators.SignedSubblock{Subblock: o.machine.make(0)}, s.Set, after)
			stated.Statement.Extension = stamp.Make(1, common.Hash{1})
		}
		s.Height, s.Stated = 1, stated
	}
	hear := func(o *operator, voters ...*operator) {
		for _, by := range voters {
			signature, err := certify.NewCollector(stated).Sign(keys.Local(by.key))
			require.NoError(t, err)
			require.NoError(t, o.rotation.app.certificates.Take(o.rotation.app.current(), agreed.VoterOf(by.keys.ConsensusKey), signature))
		}
	}
	commit := func(o *operator) []byte {
		hear(o, c.ops[:3]...)
		return o.rotation.app.certificates.Certify(o.rotation.app.current())
	}
	signatures := func(cert *client.Certificate, err error) int {
		require.NoError(t, err)
		require.NoError(t, c.firstTrust().Check(cert))
		return len(cert.Signatures)
	}
	hears, misses, slow, absent := c.ops[0], c.ops[1], c.ops[2], c.ops[3]

	three := commit(hears)
	require.Equal(t, 3, signatures(hears.rotation.Certificate(1)))
	hear(hears, absent)
	require.Equal(t, 4, signatures(hears.rotation.Certificate(1)))
	require.Equal(t, 4, signatures(hears.rotation.HandOver(0)))
	require.Equal(t, 4, signatures(&hears.rotation.app.certificates.Standing().Certificate, nil))

	commit(misses)
	four := commit(absent) // as by a block sync
	forged := slices.Clone(four)
	forged[len(forged)-10]++
	require.ErrorIs(t, misses.handle(gossip.HandOver, forged), client.ErrUnproven)
	for _, o := range []*operator{misses, slow} {
		require.NoError(t, o.handle(gossip.HandOver, four))
		require.ErrorIs(t, o.handle(gossip.HandOver, three), ErrKnown)
		commit(o)
		require.Equal(t, 4, signatures(o.rotation.HandOver(0)), "its own commit, or a replay, loses none")
		require.Equal(t, 4, signatures(o.rotation.Certificate(1)))
	}
}
