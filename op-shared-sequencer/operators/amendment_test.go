package operators

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func amendment(t testing.TB, revision uint64, assignments ...string) Change {
	p, err := protocol.Default().With(assignments...)
	require.NoError(t, err)
	return Change{Kind: Amend, Expiry: 2000, Amendment: Amendment{Revision: revision, Params: p}}
}

func ratification(t testing.TB, s *Set, c Change, keys ...int) *Ratification {
	slices.SortFunc(keys, func(a, b int) int { return testAddress(a).Cmp(testAddress(b)) })
	r := &Ratification{Change: c}
	for _, n := range keys {
		signed, err := SignChange(s.ID(), c, testKey(n))
		require.NoError(t, err)
		r.Signatures = append(r.Signatures, signed.Signature)
	}
	return r
}

func TestRatify(t *testing.T) {
	s := NewSet(testGenesis(1, 1, 1, 1))
	require.Equal(t, protocol.Params{Version: protocol.V1}, s.Params())
	refused := func(want error, r *Ratification, slot sequence.Slot) {
		t.Helper()
		before := s.Root()
		require.ErrorIs(t, s.Ratify(r, slot), want)
		require.Equal(t, before, s.Root())
	}
	raise := amendment(t, 1)
	refused(ErrUnratified, ratification(t, s, raise, 0, 1, 2), 1000)
	refused(ErrMalformed, ratification(t, s, raise, 0, 1, 2, 2), 1000)
	refused(ErrNotOperator, ratification(t, s, raise, 0, 1, 2, 9), 1000)
	refused(ErrNotOperator, ratification(t, NewSet(testGenesis(2, 1, 1, 1)), raise, 0, 1, 2, 3), 1000)
	refused(ErrExpiry, ratification(t, s, raise, 0, 1, 2, 3), 2001)
	refused(ErrNotApplicable, ratification(t, s, amendment(t, 2), 0, 1, 2, 3), 1000)
	refused(ErrMalformed, ratification(t, s, Change{Kind: JoinChain, Chain: 7, Expiry: 2000}, 0, 1, 2, 3), 1000)
	all := ratification(t, s, raise, 0, 1, 2, 3)
	require.ErrorIs(t, s.Apply(&SignedChange{raise, all.Signatures[0]}, 1000), ErrNotApplicable, "an older program would go on with another root")

	forced := raise
	forced.Amendment.Force = true
	refused(ErrUnratified, ratification(t, s, forced, 0, 1), 1000)
	refused(ErrNotOperator, &Ratification{forced, all.Signatures[:3]}, 1000)
	require.NoError(t, s.Clone().Ratify(ratification(t, s, forced, 0, 1, 2), 1000))

	root := s.Root()
	require.NoError(t, s.Ratify(all, 2000))
	require.Equal(t, protocol.Default(), s.Params())
	require.NotEqual(t, root, s.Root())

	refused(ErrNotApplicable, ratification(t, s, amendment(t, 2), 0, 1, 2), 1000)
	five := amendment(t, 2, "subblocks-per-slot=5")
	refused(ErrUnratified, ratification(t, s, five, 0, 1), 1000)
	require.NoError(t, s.Ratify(ratification(t, s, five, 0, 1, 3), 1000))
	refused(ErrNotApplicable, all, 1000) // its signatures are public
	again, err := DecodeSet(s.Encode())
	require.NoError(t, err)
	require.Equal(t, []any{uint64(2), five.Amendment.Params}, []any{again.Revision(), again.Params()})
}

func TestGenesisWithParams(t *testing.T) {
	g := testGenesis(1, 1)
	id := g.ID()
	g.Params = protocol.Default()
	require.NotEqual(t, id, g.ID())
	path := filepath.Join(t.TempDir(), "operators.json")
	require.NoError(t, g.Write(path))
	read, err := LoadGenesis(path)
	require.NoError(t, err)
	require.Equal(t, g.ID(), read.ID())
	require.Equal(t, g.Params, NewSet(read).Params())
	g.Params.Version = protocol.Highest() + 1
	require.ErrorIs(t, g.Check(), protocol.ErrNewer)
}

// Whatever the release refuses is refused at version 1: otherwise a leader could split a mixed set.
func TestVersion1HasNoNewFields(t *testing.T) {
	signed, err := SignSubblock(testSetID, 3, laterSubblock(1), testKey(0))
	require.NoError(t, err)
	for _, tail := range [][]any{{uint64(0)}, {uint64(1)}, {uint64(0), []any{}}} {
		data, err := rlp.EncodeToBytes(append([]any{signed.Height, signed.Subblock, signed.Signature}, tail...))
		require.NoError(t, err)
		_, err = DecodeSignedSubblock(data, DefaultLimits)
		require.ErrorIs(t, err, ErrMalformed, "%v", tail)
	}
	c, err := SignChange(testSetID, Change{Kind: JoinChain, Chain: 7}, testKey(0))
	require.NoError(t, err)
	for _, a := range []Amendment{{}, {Revision: 1}} {
		_, err = DecodeSignedChange(mustEncode([]any{[]any{c.Change.Kind, c.Change.Operator, c.Change.Chain, c.Change.Nonce, c.Change.Expiry, a}, c.Signature}))
		require.ErrorIs(t, err, ErrMalformed)
	}

	signed.Ratification = ratification(t, NewSet(testGenesis(1)), amendment(t, 1), 0)
	_, err = DecodeSignedSubblock(signed.Encode(), DefaultLimits)
	require.NoError(t, err)
	signed.Subblock.Seals = nil
	_, err = DecodeSignedSubblock(signed.Encode(), DefaultLimits)
	require.ErrorContains(t, err, "does not seal")
}

func TestOneSignaturePerRound(t *testing.T) {
	path := filepath.Join(t.TempDir(), "signer")
	sub := func(view, seed byte) *sequence.Subblock {
		s := testSubblock(view, seed)
		s.Version = protocol.V2
		return s
	}
	s := openTestSigner(t, path)
	_, err := s.Sign(4, testSubblock(1, 1))
	require.NoError(t, err)
	_, err = s.Sign(5, sub(1, 1))
	require.ErrorContains(t, err, "protocol version 2")
	pool, err := NewEvidencePool(filepath.Join(t.TempDir(), "evidence"), testSetID, EvidenceLimits{})
	require.NoError(t, err)
	for seed, round := range []uint32{0, 4, 8} {
		signed, err := s.SignRound(5, round, sub(1, byte(seed)))
		require.NoError(t, err)
		e, err := pool.Observe(signed)
		require.NoError(t, err)
		require.Nil(t, e, "a leader may build anew in each turn")
	}
	require.NoError(t, s.Close())

	s = openTestSigner(t, path)
	for _, at := range [][2]uint32{{5, 8}, {5, 7}, {4, 9}} {
		_, err = s.SignRound(uint64(at[0]), at[1], sub(2, 9))
		require.ErrorIs(t, err, ErrStale)
	}
	_, err = s.SignRound(6, 0, sub(1, 1))
	require.NoError(t, err)

	// Other parents are no excuse any more.
	second, err := SignRound(testSetID, 5, 8, sub(2, 9), testKey(0))
	require.NoError(t, err)
	e, err := pool.Observe(second)
	require.NoError(t, err)
	leader, err := e.Check(testSetID)
	require.NoError(t, err)
	require.Equal(t, testAddress(0), leader)
}
