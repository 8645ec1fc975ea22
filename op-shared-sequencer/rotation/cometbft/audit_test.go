package cometbft

import (
	"errors"
	"testing"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// An honest ledger passes the audit, and one in which anything was changed does not.
func TestAudit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, 4)
	c.start()
	c.advance(15)
	c.same() // audits the honest ledgers
	for _, o := range c.ops {
		o.stop()
	}
	l := &auditedLedger{memLedger: c.ops[0].ledger.copy(), genesis: c.genesis, other: c.ops[1]}
	require.GreaterOrEqual(t, len(l.slots), 4)
	if leaderOf(l.slots[2][1]) == l.other.address() {
		l.other = c.ops[2]
	}
	t.Run("forgeries", l.testForgeries)
	t.Run("wrong place", l.testWrongPlace)
	t.Run("gaps", l.testGaps)
	t.Run("earlier versions", l.testEarlierVersions)
}

// auditedLedger is the ledger of TestAudit. Its tests change the third slot, with index 2.
type auditedLedger struct {
	*memLedger
	genesis *operators.Genesis
	other   *operator // did not lead the second subblock of the third slot
}

// ledgerSlot is a slot as a ledger has it.
type ledgerSlot struct {
	subs      []*sequence.Subblock
	agreement []byte
}

// auditThird audits the slots from an index on up to the third one, which is changed.
func (l *auditedLedger) auditThird(t *testing.T, a *Auditor, from int, change func(s *ledgerSlot)) ([]Height, error) {
	for i := from; i < 2; i++ {
		_, err := a.Slot(l.slots[i], l.agreed[i])
		require.NoError(t, err)
	}
	s := ledgerSlot{agreement: l.agreed[2]}
	for _, sub := range l.slots[2] {
		c, err := sequence.DecodeSubblock(sub.Encode())
		require.NoError(t, err)
		s.subs = append(s.subs, c)
	}
	change(&s)
	return a.Slot(s.subs, s.agreement)
}

func unchanged(*ledgerSlot) {}

// agreementBody is the ledger's form of an agreement, up to the voters.
type agreementBody struct {
	Version, Height uint64
	Hash            common.Hash
	Set             []byte
	Votes           [][]byte
	Last, Now, Next []byte
	Rest            []rlp.RawValue `rlp:"tail"`
}

const (
	noProof  = "an earlier version wrote its votes without their proof"
	noBefore = "the ledger lacks proofs of what is before it"
)

// changeBody changes the agreement of a slot.
func (s *ledgerSlot) changeBody(t *testing.T, change func(b *agreementBody)) {
	var b agreementBody
	require.NoError(t, rlp.DecodeBytes(s.agreement, &b))
	change(&b)
	var err error
	s.agreement, err = rlp.EncodeToBytes(&b)
	require.NoError(t, err)
}

// changeVotes changes the votes for the second subblock of a slot.
func (s *ledgerSlot) changeVotes(t *testing.T, change func(c *types.Commit, p *agreed.Proof)) {
	s.changeBody(t, func(b *agreementBody) {
		commit, p, err := agreed.ParseVotes(b.Votes[1])
		require.NoError(t, err)
		change(commit, p)
		b.Votes[1], err = agreed.EncodeVotes(commit, p)
		require.NoError(t, err)
	})
}

// dropProofs leaves the votes as earlier versions wrote them.
func (s *ledgerSlot) dropProofs(t *testing.T) {
	s.changeBody(t, func(b *agreementBody) {
		for i := range b.Votes {
			commit, _, err := agreed.ParseVotes(b.Votes[i])
			require.NoError(t, err)
			b.Votes[i], err = commit.ToProto().Marshal()
			require.NoError(t, err)
		}
	})
}

// morePower returns encoded voters of whom the first has more power.
func morePower(t *testing.T, voters []byte) []byte {
	var p cmtproto.ValidatorSet
	require.NoError(t, p.Unmarshal(voters))
	p.Validators[0].VotingPower++
	p.TotalVotingPower = 0
	vals, err := types.ValidatorSetFromProto(&p)
	require.NoError(t, err)
	changed, err := vals.ToProto()
	require.NoError(t, err)
	data, err := changed.Marshal()
	require.NoError(t, err)
	return data
}

func (l *auditedLedger) testForgeries(t *testing.T) {
	for name, test := range map[string]struct {
		change func(t *testing.T, s *ledgerSlot)
		want   string
	}{
		"another transaction": {func(_ *testing.T, s *ledgerSlot) { s.subs[1].Steps[0].Transactions[0][30]++ }, "other content"},
		"another leader's signature": {func(t *testing.T, s *ledgerSlot) {
			s.changeVotes(t, func(votes *types.Commit, p *agreed.Proof) {
				signed, err := operators.SignSubblock(l.genesis.ID(), uint64(votes.Height), s.subs[1], l.other.key)
				require.NoError(t, err)
				p.Signature = signed.Signature
			})
		}, "other content"},
		"no quorum": {func(t *testing.T, s *ledgerSlot) {
			s.changeVotes(t, func(c *types.Commit, _ *agreed.Proof) {
				for i := range 2 {
					c.Signatures[i] = types.NewCommitSigAbsent()
				}
			})
		}, "the votes do not count"},
		"a forged vote": {func(t *testing.T, s *ledgerSlot) {
			s.changeVotes(t, func(c *types.Commit, _ *agreed.Proof) {
				for i := range c.Signatures {
					if c.Signatures[i].BlockIDFlag == types.BlockIDFlagCommit {
						c.Signatures[i].Signature[7]++
						return
					}
				}
			})
		}, "the votes do not count"},
		"another header": {func(t *testing.T, s *ledgerSlot) {
			s.changeVotes(t, func(_ *types.Commit, p *agreed.Proof) { p.Header.AppHash = common.Hash{1}.Bytes() })
		}, "the header is that of"},
		"another change of the set": {func(t *testing.T, s *ledgerSlot) {
			s.changeVotes(t, func(_ *types.Commit, p *agreed.Proof) { p.Carried = append(p.Carried, []byte{1}) })
		}, "other content"},
		"another set": {func(t *testing.T, s *ledgerSlot) {
			s.changeBody(t, func(b *agreementBody) {
				g := *l.genesis
				g.Operators = g.Operators[:3]
				b.Set = operators.NewSet(&g).Encode()
			})
		}, "another set of operators"},
		"other voters": {func(t *testing.T, s *ledgerSlot) {
			s.changeBody(t, func(b *agreementBody) { b.Next = morePower(t, b.Next) })
		}, "another voters"},
	} {
		t.Run(name, func(t *testing.T) {
			heights, err := l.auditThird(t, NewAuditor(l.genesis), 0, func(s *ledgerSlot) { test.change(t, s) })
			require.NoError(t, err)
			var wrong error
			for _, h := range heights {
				wrong = errors.Join(append(h.Wrong, wrong)...)
			}
			require.ErrorContains(t, wrong, test.want)
		})
	}
}

func (l *auditedLedger) testWrongPlace(t *testing.T) {
	t.Run("a slot twice", func(t *testing.T) {
		a := NewAuditor(l.genesis)
		_, err := l.auditThird(t, a, 0, unchanged)
		require.NoError(t, err)
		heights, err := a.Slot(l.slots[2], l.agreed[2])
		require.NoError(t, err)
		require.ErrorContains(t, errors.Join(heights[0].Wrong...), "agreed on already")
	})
	t.Run("another genesis", func(t *testing.T) {
		g := *l.genesis
		g.Set = "another"
		heights, err := l.auditThird(t, NewAuditor(&g), 2, unchanged)
		require.NoError(t, err)
		require.ErrorContains(t, errors.Join(heights[2].Wrong...), "it is of set")
	})
}

func (l *auditedLedger) testGaps(t *testing.T) {
	t.Run("a ledger that begins later", func(t *testing.T) {
		a := NewAuditor(l.genesis)
		heights, err := l.auditThird(t, a, 2, unchanged)
		require.NoError(t, err)
		requireHeights(t, heights, noBefore)
		require.Greater(t, 3*heights[2].Voted, 2*heights[2].Power, "the votes for the last subblock count")
		heights, err = a.Slot(l.slots[3], l.agreed[3])
		require.NoError(t, err)
		requireHeights(t, heights, "")
	})
	t.Run("a slot that was given up", func(t *testing.T) {
		a := NewAuditor(l.genesis)
		_, err := a.Slot(l.slots[0], l.agreed[0])
		require.NoError(t, err)
		heights, err := a.Slot(l.slots[2], l.agreed[2])
		require.NoError(t, err)
		for _, h := range heights {
			require.Empty(t, h.Wrong)
		}
	})
	t.Run("forged voters after a slot that was given up", func(t *testing.T) {
		a := NewAuditor(l.genesis)
		_, err := a.Slot(l.slots[0], l.agreed[0])
		require.NoError(t, err)
		forged := ledgerSlot{l.slots[2], l.agreed[2]}
		forged.changeBody(t, func(b *agreementBody) { b.Now = morePower(t, b.Now) })
		heights, err := a.Slot(forged.subs, forged.agreement)
		require.NoError(t, err)
		require.ErrorContains(t, errors.Join(heights[len(heights)-1].Wrong...), "other voters of the next height")
	})
}

func (l *auditedLedger) testEarlierVersions(t *testing.T) {
	t.Run("a slot without proofs", func(t *testing.T) {
		heights, err := l.auditThird(t, NewAuditor(l.genesis), 0, func(s *ledgerSlot) { s.dropProofs(t) })
		require.NoError(t, err)
		requireHeights(t, heights, noProof)
	})
	t.Run("nothing is proven after a slot without proofs", func(t *testing.T) {
		a := NewAuditor(l.genesis)
		_, err := l.auditThird(t, a, 0, func(s *ledgerSlot) { s.dropProofs(t) })
		require.NoError(t, err)
		heights, err := a.Slot(l.slots[3], l.agreed[3])
		require.NoError(t, err)
		for _, h := range heights {
			require.Equal(t, noBefore, h.Unproven)
		}
	})
	t.Run("an earlier version reads votes with proofs", func(t *testing.T) {
		var b agreementBody
		require.NoError(t, rlp.DecodeBytes(l.agreed[2], &b))
		var p cmtproto.Commit
		require.NoError(t, p.Unmarshal(b.Votes[2]), "unknown fields are skipped")
		commit, err := types.CommitFromProto(&p)
		require.NoError(t, err)
		require.EqualValues(t, 9, commit.Height)
	})
}

// requireHeights requires that nothing is wrong, and why the heights are unproven; "": they are proven.
func requireHeights(t *testing.T, heights []Height, unproven string) {
	t.Helper()
	for _, h := range heights {
		require.Empty(t, h.Wrong)
		require.Equal(t, unproven, h.Unproven)
	}
}
