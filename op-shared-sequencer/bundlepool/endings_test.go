package bundlepool

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// set is four operators' pools at protocol version 2.
type set struct {
	t      *testing.T
	cfg    Config
	dir    string
	pools  [4]*Pool
	height uint64
	slot   sequence.Slot
}

func newSet(t *testing.T, cfg Config) *set {
	s := &set{t: t, cfg: cfg, dir: t.TempDir(), slot: now}
	for i := range s.pools {
		s.restart(i)
	}
	s.lead(0)
	return s
}

func (s *set) file(i int) string { return filepath.Join(s.dir, string(rune('a'+i))) }

// restart loses what an operator has not saved.
func (s *set) restart(i int) {
	s.pools[i] = newPool(s.cfg)
	require.NoError(s.t, s.pools[i].Load(s.file(i)))
	s.pools[i].ShareEndings()
}

// send gives a bundle to the first operator, which passes it on to others.
func (s *set) send(b *sequence.Bundle, to ...int) (common.Hash, sequence.Submission) {
	hash := add(s.t, s.pools[0], b).Hash
	waits, _ := s.pools[0].Submissions(hash)
	for _, i := range to {
		require.NoError(s.t, s.pools[i].Take(waits[0]))
	}
	return hash, waits[0]
}

// lead agrees on a subblock of a leader, in which some bundles have failed.
func (s *set) lead(leader int, fails ...common.Hash) *sequence.Subblock {
	in := Listing{Failed: map[common.Hash]*Failure{}, Omit: func(common.Hash) bool { return false }, Most: 100, Bytes: 10_000}
	for _, hash := range fails {
		in.Failed[hash] = failed(Fail, "too expensive").Result.Failed
	}
	sub := s.commit(leader, s.pools[leader].Endings(in))
	for _, hash := range fails {
		_ = s.pools[leader].Done(hash, failed(Fail, "too expensive")) // it may have ended with this subblock
	}
	return sub
}

func (s *set) commit(leader int, endings []sequence.Ending) *sequence.Subblock {
	s.height++
	sub := &sequence.Subblock{Slot: s.slot, Version: protocol.V2, Endings: endings}
	for i, p := range s.pools {
		if p.Count(sub, Turn{Height: s.height, Leader: common.Address{byte(leader)}, Power: 1, Total: 4, Own: i == leader}) {
			require.NoError(s.t, p.Save(s.file(i)))
			data, err := os.ReadFile(s.file(i))
			require.NoError(s.t, err)
			requireStored(s.t, p, data)
			p.Announce()
		}
	}
	return sub
}

func (s *set) status(i int, hash common.Hash) Status {
	st, err := s.pools[i].Status(hash)
	require.NoError(s.t, err)
	return st
}

// all requires a state at every operator.
func (s *set) all(hash common.Hash, want State) {
	s.t.Helper()
	for i, p := range s.pools {
		st := s.status(i, hash)
		require.Equal(s.t, want, st.State, "operator %d", i)
		require.Equal(s.t, want != Pending, st.Final, "operator %d", i)
		if st.Final {
			require.Empty(s.t, p.Pending(now), "operator %d", i)
		}
	}
}

func TestFailureIsFinalWithAThird(t *testing.T) {
	s := newSet(t, Config{})
	b := bundle(now+50, transfer("alice", chainA, 0))
	hash, late := s.send(b, 1, 2, 3)
	sub := s.lead(0, hash)
	s.all(hash, Pending)
	require.Equal(t, "too expensive", s.status(0, hash).Failure.Reason)
	require.False(t, bytes.Contains(sub.Encode(), hash[:8]) || bytes.Contains(sub.Encode(), []byte("expensive")), "subblocks are public")
	require.Empty(t, s.lead(0).Endings, "its listing still counts")
	s.commit(0, sub.Endings)
	s.all(hash, Pending)

	for i := range s.pools {
		s.restart(i)
	}
	s.lead(1, hash)
	s.all(hash, Failed)
	require.Equal(t, failed(Fail, "too expensive").Result.Failed, s.status(3, hash).Failure, "at one that has not tried it")
	for i := range s.pools {
		s.restart(i)
		require.ErrorIs(t, s.pools[i].Take(late), ErrNoNews)
	}
	s.all(hash, Failed)

	s.send(b, 1, 2, 3)
	s.all(hash, Pending)
}

// An operator that never had the bundle does not take it after its end, however late it comes.
func TestLateCopy(t *testing.T) {
	s := newSet(t, Config{})
	hash, late := s.send(bundle(now+50, transfer("alice", chainA, 0)), 1)
	waits, _ := s.send(bundle(now+50, transfer("bob", chainA, 0)))
	s.lead(0, hash)
	s.lead(1, hash)
	for range tallyHeights + 1 {
		require.ErrorIs(t, s.pools[3].Take(late), ErrNoNews)
		s.lead(2)
	}
	require.Empty(t, s.pools[3].tally.byTag)
	welcome, _ := s.pools[0].Submissions()
	require.Len(t, welcome, 1)
	require.NoError(t, s.pools[3].Take(welcome[0]))
	require.Equal(t, Pending, s.status(3, waits).State)
}

// An operator that is behind gets the second submission before the first one's end.
func TestSentAgainAhead(t *testing.T) {
	s := newSet(t, Config{})
	hash, first := s.send(bundle(now+50, transfer("alice", chainA, 0)), 1, 2, 3)
	s.lead(0, hash)
	again := sequence.Submission{Height: s.height + 1, Bundle: first.Bundle}
	require.ErrorIs(t, s.pools[3].Take(again), ErrNoNews)
	require.NoError(t, s.pools[0].Take(again))
	s.lead(1, hash)
	for i, want := range []State{Pending, Failed, Failed, Pending} {
		require.Equal(t, want, s.status(i, hash).State, "operator %d", i)
	}
}

func TestListingsLapse(t *testing.T) {
	s := newSet(t, Config{})
	hash, _ := s.send(bundle(now+50, transfer("alice", chainA, 0)), 1, 2, 3)
	s.lead(0, hash)
	for range tallyHeights {
		s.lead(2)
	}
	s.lead(1, hash)
	s.all(hash, Pending)
	s.lead(0)
	s.all(hash, Failed)
}

func TestWithdrawalsAreAgreed(t *testing.T) {
	s := newSet(t, Config{})
	named := func(item sequence.BundleItem) *sequence.Bundle {
		b := bundle(now+50, item)
		b.Terms = &sequence.Terms{First: now + 40, ReplacementID: common.Hash{1}}
		require.NoError(t, b.Sign(key("alice")))
		return b
	}
	old, _ := s.send(named(transfer("alice", chainA, 0)), 1, 2, 3)
	higher := named(transfer("alice", chainA, 0))
	higher.Items = append(higher.Items, transfer("alice", chainB, 0))
	require.NoError(t, higher.Sign(key("alice")))
	hash, _ := s.send(higher, 1)
	s.lead(0)
	s.all(old, Pending)
	s.lead(1)
	s.all(old, Replaced)
	require.Equal(t, hash, s.status(3, old).ReplacedBy)

	signature, err := crypto.Sign(accounts.TextHash([]byte(CancelText(hash))), key("alice"))
	require.NoError(t, err)
	for i := range 2 {
		require.Equal(t, Pending, s.status(0, hash).State)
		require.NoError(t, s.pools[i].Cancel(hash, signature))
		s.lead(i)
	}
	require.Equal(t, Cancelled, s.status(0, hash).State)
	_, err = s.pools[3].Add(higher)
	require.ErrorIs(t, err, ErrCancelled, "at one that never had it")
}

func TestExpiryAndEviction(t *testing.T) {
	s := newSet(t, Config{MaxBundles: 1})
	b := bundle(now+5, transfer("alice", chainA, 0))
	hash, _ := s.send(b, 1, 2, 3)
	for _, p := range s.pools[:2] {
		add(t, p, bundle(now+5, transfer("bob", chainA, 0), transfer("bob", chainB, 0)))
	}
	require.Empty(t, s.lead(0).Endings, "a full pool says nothing against a bundle")
	s.pools[2].Advance(now + 6)
	s.all(hash, Pending)

	s.slot = now + 6
	s.lead(0)
	s.all(hash, Expired)
	require.Contains(t, s.status(0, hash).Failure.Reason, "gave way")
	s.slot = now // an L1 reorg
	s.lead(0)
	s.restart(3)
	_, err := s.pools[3].Add(b)
	require.ErrorIs(t, err, ErrExpired)
	s.all(hash, Expired)
}

// An operator that is alone cannot repeat a subblock after a crash, so an ending shows only once it is saved.
func TestEndingShowsWhenSaved(t *testing.T) {
	p := newPool(Config{})
	p.ShareEndings()
	hash := add(t, p, bundle(now+5, transfer("alice", chainA, 0))).Hash
	own := &Failure{Reason: "reverted", Ran: []ItemResult{{GasUsed: 21000}}}
	sub := &sequence.Subblock{Slot: now, Endings: []sequence.Ending{{Tag: sequence.TagOf(hash), Kind: sequence.EndFailed, Why: []byte("does not open at all")}}}
	require.True(t, p.Count(sub, Turn{Own: true, Failed: map[common.Hash]*Failure{hash: own}}))
	require.Empty(t, p.Pending(now))
	require.Equal(t, Pending, state(t, p, hash))
	p.Announce()
	st, err := p.Status(hash)
	require.NoError(t, err)
	require.Equal(t, Failed, st.State)
	require.Equal(t, own, st.Failure, "with the items, which no listing has")
}

// An operator that continues from a snapshot has not counted what leaders listed meanwhile.
func TestSkippedHeights(t *testing.T) {
	s := newSet(t, Config{})
	ended, _ := s.send(bundle(now+50, transfer("alice", chainA, 0)), 1, 2, 3)
	half, _ := s.send(bundle(now+50, transfer("bob", chainA, 0)), 1, 2)
	away := s.pools[3]
	require.NoError(t, away.Restore(away.Snapshot()))
	s.pools[3] = newPool(Config{})
	s.slot++
	away.Recall([]*sequence.Subblock{s.lead(0, ended, half), s.lead(1, ended)})
	s.pools[3] = away
	require.Empty(t, away.Pending(now))

	s.lead(2)
	welcome, _ := s.pools[2].Submissions()
	require.NoError(t, away.Take(welcome[0]))
	require.Len(t, away.Pending(now), 1)
	s.lead(2, half)
	require.Equal(t, Failed, s.status(0, half).State)
	require.Empty(t, away.Pending(now))
}

// The skipped heights may be in the slot that the pool was saved in, or in an earlier one.
func TestSkippedHeightsOfKnownSlots(t *testing.T) {
	for back := range sequence.Slot(2) {
		s := newSet(t, Config{})
		hash, _ := s.send(bundle(now+50, transfer("alice", chainA, 0)), 1, 2, 3)
		s.slot -= back
		subs := []*sequence.Subblock{s.lead(0, hash), s.lead(2)}
		s.restart(3)
		away := s.pools[3]
		away.RecallAt(s.height, subs)
		require.Len(t, away.Pending(now), 1, "it has counted the one listing")

		s.pools[3] = newPool(Config{})
		subs = append(subs, s.lead(1, hash))
		away.RecallAt(s.height, subs)
		require.Empty(t, away.Pending(now))
	}
}

// After Sync the file has what Save would have written.
func TestSync(t *testing.T) {
	for name, writes := range map[string][]func(*Pool, string) error{
		"alone": {(*Pool).Sync}, "as Save": {(*Pool).Save}, "between Saves": {(*Pool).Sync, (*Pool).Sync, (*Pool).Save},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSet(t, Config{MaxFinished: 1})
			p := s.pools[0]
			for i := range 12 { // each bundle arrives twice, and is forgotten for the next one
				hash := add(t, p, bundle(now+50, transfer("alice", chainA, uint64(i/2)))).Hash
				require.NoError(t, writes[i%len(writes)](p, s.file(0)))
				loaded := newPool(s.cfg)
				require.NoError(t, loaded.Load(s.file(0)))
				require.Equal(t, p.Snapshot(), loaded.Snapshot())
				require.NoError(t, p.Done(hash, failed(Fail, "no")))
			}
		})
	}
}

// The release's program has to read the file for as long as the set is at version 1.
func TestVersion1StoresNoEndings(t *testing.T) {
	p := newPool(Config{Set: common.Hash{1}})
	hash := add(t, p, bundle(now+5, transfer("alice", chainA, 0))).Hash
	require.NoError(t, p.Done(hash, failed(Fail, "no")))
	st, err := p.Status(hash)
	require.NoError(t, err)
	require.Equal(t, Failed, st.State)
	require.False(t, st.Final)
	stored, _, err := parse(p.Snapshot())
	require.NoError(t, err)
	require.Nil(t, stored.Tally)
	require.Zero(t, stored.Bundles[0].Standing)
	require.Zero(t, stored.Bundles[0].Since)
}

// A bundle that waits changes with each attempt, and may have half a megabyte.
func TestBundleIsWrittenOnce(t *testing.T) {
	t.Parallel()
	const size = 100_000
	s := newSet(t, Config{})
	hash, _ := s.send(bundle(now+9, sequence.BundleItem{Chain: chainA, Transaction: sign("alice", chainA, &types.DynamicFeeTx{
		Gas: 2_000_000, To: &alice, Data: make([]byte, size),
	})}))
	p, file := s.pools[0], s.file(0)
	for _, write := range []func(string) error{p.Sync, p.Save, p.Sync, p.Save} {
		require.NoError(t, p.Done(hash, failed(Retry, "not yet")))
		require.NoError(t, write(file))
	}
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Less(t, len(data), 2*size)
	s.restart(0)
	require.Equal(t, p.Snapshot(), s.pools[0].Snapshot())
}
