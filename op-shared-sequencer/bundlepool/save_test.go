package bundlepool

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// filledPool has bundles in several states.
type filledPool struct {
	*Pool
	pending, retried, again, executed, undone, failed *Entry
}

func newFilledPool(t *testing.T) *filledPool {
	p := &filledPool{Pool: newPool(Config{})}
	put := func(last sequence.Slot, items ...sequence.BundleItem) *Entry {
		return add(t, p.Pool, bundle(last, items...))
	}
	p.again = put(now+50, transfer("alice", chainA, 0), relayStep(chainB))
	p.undone = put(now+1, transfer("bob", chainA, 0), transfer("bob", chainB, 0))
	require.NoError(t, p.Done(p.again.Hash, executed(p.again, now, 10, "one")))
	require.NoError(t, p.Done(p.undone.Hash, executed(p.undone, now, 10, "")))
	p.Advance(now + 5)
	p.Replaced(chainA, 10)
	p.Replaced(chainB, 10)
	p.executed = put(now+50, transfer("carol", chainA, 0), relayStep(chainB))
	require.NoError(t, p.Done(p.executed.Hash, executed(p.executed, now+5, 10, "")))
	p.failed = put(now+50, transfer("dave", chainA, 0))
	require.NoError(t, p.Done(p.failed.Hash, failed(Fail, "reverted")))
	p.pending = put(now+50, transfer("erin", chainA, 0))
	p.retried = put(now+50, transfer("frank", chainA, 0))
	require.NoError(t, p.Done(p.retried.Hash, Outcome{Kind: Retry, Result: BundleResult{Failed: &Failure{Item: -1, Reason: "no room", ReturnData: []byte{1}, Timeout: true}}}))
	p.Settled(chainA, 4)
	p.Settled(chainB, 5)
	return p
}

func TestSaveLoad(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	path := filepath.Join(t.TempDir(), "bundles")
	require.NoError(t, p.Save(path))

	q := newPool(Config{MaxTxBytes: 1, MaxBundles: 1, MaxTxGas: 1, MaxGas: 1}) // limits are for what is new
	require.NoError(t, q.Load(path))
	require.Equal(t, now+5, q.Slot())
	for _, e := range []*Entry{p.pending, p.retried, p.again, p.executed, p.undone, p.failed} {
		want, err := p.Status(e.Hash)
		require.NoError(t, err)
		got, err := q.Status(e.Hash)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	require.Equal(t, hashes(p.Pending(now+5)), hashes(q.Pending(now+5)))
	require.Equal(t, []common.Hash{p.again.Hash, p.pending.Hash, p.retried.Hash}, hashes(q.Pending(now+5)))
	for _, chain := range []sequence.ChainID{chainA, chainB, chainC} {
		require.Equal(t, p.Reserved(chain, now), q.Reserved(chain, now))
	}
	require.Equal(t, p.Snapshot(), q.Snapshot())

	// It goes on as the first would have: later arrivals come later, blocks settle and are replaced.
	add(t, p.Pool, bundle(now+50, transfer("grace", chainA, 0)))
	want := p.Pending(now + 5)
	require.NoError(t, p.Save(path))
	require.NoError(t, q.Load(path))
	require.Equal(t, hashes(want), hashes(q.Pending(now+5)))
	q.Settled(chainA, 10)
	q.Settled(chainB, 10)
	require.Equal(t, Safe, state(t, q, p.executed.Hash))
	moved, _ := q.Replaced(chainA, 10)
	require.Equal(t, []common.Hash{p.executed.Hash}, moved)
}

func TestSaveOnlyChanges(t *testing.T) {
	t.Parallel()
	p := newPool(Config{})
	path := filepath.Join(t.TempDir(), "bundles")
	written := func() bool {
		_ = os.Remove(path)
		require.NoError(t, p.Save(path))
		_, err := os.Stat(path)
		return err == nil
	}
	require.True(t, written(), "the first time, even if empty")
	require.False(t, written())
	e := add(t, p, bundle(now+9, transfer("alice", chainA, 0)))
	require.True(t, written())
	require.NoError(t, p.Done(e.Hash, failed(Retry, "later")))
	require.True(t, written())
	require.False(t, written())
	require.NoError(t, p.Done(e.Hash, executed(e, now, 3, "")))
	require.True(t, written())
	p.Settled(chainA, 1)
	require.True(t, written())
	p.Settled(chainA, 1)
	require.False(t, written())
	p.Replaced(chainA, 2)
	require.True(t, written())
	p.Advance(now + 1)
	require.False(t, written())
	p.Advance(now + 10)
	require.True(t, written())
	p.Advance(now + 10 + 24*3600 + 1)
	require.True(t, written(), "an undone bundle was forgotten")

	e = add(t, p, bundle(p.Slot()+9, transfer("bob", chainA, 0), transfer("bob", chainB, 0)))
	require.NoError(t, p.Done(e.Hash, executed(e, p.Slot(), 8, "")))
	p.Replaced(chainB, 8)
	require.True(t, written())
	p.Replaced(chainB, 8)
	require.False(t, written())
	p.Replaced(chainA, 8)
	require.True(t, written(), "its other half is gone too")
}

func TestLoadErrors(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	before, dir := p.Snapshot(), t.TempDir()
	path := filepath.Join(dir, "bundles")
	require.NoError(t, p.Load(path), "nothing was saved yet")
	require.NoError(t, p.Save(path))
	good, err := os.ReadFile(path)
	require.NoError(t, err)
	key := p.store.disk.key
	next := key.frame(&change{})
	for name, data := range map[string][]byte{
		"empty":     {},
		"magic":     good[:len(magic5)],
		"truncated": good[:len(good)-1],
		"a change":  slices.Concat(good, key.frame("no change"), next),
		"its end":   slices.Concat(good, flipped(next, -1), next),
		"its size":  slices.Concat(good, flipped(next, len(frameMark)), next),
		"its mark":  slices.Concat(good, flipped(next, 0), next),
		"flipped":   func() []byte { b := append([]byte{}, good...); b[len(b)/2] ^= 1; return b }(),
		"other":     []byte("op-shared-sequencer/bundlepool/1\n"),
	} {
		require.NoError(t, os.WriteFile(path, data, 0o600))
		err := p.Load(path)
		require.ErrorIs(t, err, ErrDamaged, name)
		require.ErrorContains(t, err, path)
		require.ErrorContains(t, err, "move the file away")
		require.NotContains(t, err.Error(), "\n")
		require.Equal(t, before, p.Snapshot(), "left as it was")
		require.Equal(t, Pending, state(t, p.Pool, p.pending.Hash))
	}
	require.Error(t, p.Load(dir), "a directory")
	add(t, p.Pool, bundle(now+50, transfer("zoe", chainA, 0)))
	require.ErrorContains(t, p.Save(filepath.Join(dir, "absent", "bundles")), "saving the bundle pool")

	// A crash between writing and renaming leaves the old file, and the next Save is not in its way.
	require.NoError(t, os.WriteFile(path, good, 0o600))
	require.NoError(t, os.WriteFile(path+".part", []byte("half"), 0o600))
	require.NoError(t, p.Load(path))
	add(t, p.Pool, bundle(now+50, transfer("zoe", chainA, 0)))
	require.NoError(t, p.Save(path))
	require.NoFileExists(t, path+".part")
}

func TestRestoreTwice(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	s, _, err := parse(p.Snapshot())
	require.NoError(t, err)
	s.Bundles = append(s.Bundles, s.Bundles[0])
	for _, data := range [][]byte{whole(s), append(whole(s), keyOf(whole(s)).frame(&change{})...)} {
		require.ErrorIs(t, newPool(Config{}).Restore(data), ErrDamaged)
	}
}

// flipped is data with a bit of another value.
func flipped(data []byte, at int) []byte {
	out := slices.Clone(data)
	out[(at+len(out))%len(out)] ^= 0x80
	return out
}

// whole is a file of a snapshot alone.
func whole(s *snapshot) []byte { return slices.Concat(magic5, s.frame()) }

// keyOf is the key of a file's changes.
func keyOf(file []byte) frameKey {
	_, _, sum, _ := frameKey(nil).cut(file[len(magic5):])
	return sum
}

// What a bundle brings is not taken for a change, though it looks like one: an end that is missing
// is found to be missing.
func TestTornWithAFrameInIt(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	path := filepath.Join(t.TempDir(), "bundles")
	require.NoError(t, p.Save(path))
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	foreign := frameKey(nil).frame(&change{})
	next := p.store.disk.key.frame([]any{foreign, bytes.Repeat([]byte{1}, 100)})
	require.NoError(t, os.WriteFile(path, append(file, next[:len(next)-1]...), 0o600))
	q := newPool(Config{})
	require.NoError(t, q.Load(path))
	require.Equal(t, Pending, state(t, q, p.pending.Hash))
}

// A file of an earlier format is read, and written anew in today's format.
func TestLoadFormat2(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	body := p.Snapshot()[len(magic5)+frameHeaderSize:]
	path := filepath.Join(t.TempDir(), "bundles")
	require.NoError(t, os.WriteFile(path, slices.Concat(magic2, crypto.Keccak256(body), body), 0o600))
	q := newPool(Config{})
	require.NoError(t, q.Load(path))
	require.Equal(t, p.Snapshot(), q.Snapshot())
	require.NoError(t, q.Save(path))
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, p.Snapshot(), data)
	require.ErrorIs(t, q.Restore(slices.Concat(magic2, crypto.Keccak256(body), body[1:])), ErrDamaged)
	for _, magic := range [][]byte{magic3, magic4} {
		q = newPool(Config{})
		require.NoError(t, q.Restore(slices.Concat(magic, frameKey(nil).frameBody(body))))
		require.Equal(t, p.Snapshot(), q.Snapshot())
	}
}

// The bundlepool of v0.1.4 (5cdf9fad) wrote the file: a Save of newFilledPool, and another after the two calls below.
func TestLoadFileOfRelease(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	p.Advance(now + 6)
	p.Replaced(chainB, 10)

	q := newSavedPool(t, Config{})
	require.NoError(t, os.WriteFile(q.file, must(os.ReadFile("testdata/bundles-v0.1.4")), 0o600))
	for range 2 { // the second start reads what this version has made of it
		q.start(q.cfg)
		require.Equal(t, Undone, state(t, q.Pool, p.undone.Hash))
		require.Contains(t, q.Reserved(chainA, now+7), p.undone.Transactions[0].Hash())
		for _, e := range []*Entry{p.pending, p.retried, p.again, p.executed, p.undone, p.failed} {
			require.Equal(t, must(p.Status(e.Hash)), must(q.Status(e.Hash)))
		}
		require.Equal(t, hashes([]*Entry{p.again, p.executed, p.pending, p.retried}), hashes(q.Pending(now+7)))
		require.Equal(t, p.Reserved(chainB, now+7), q.Reserved(chainB, now+7))
		q.save()
	}
}

// busy makes one of the changes that a pool goes through, and more with each round.
func busy(t *testing.T, p *Pool, rng *rand.Rand, round int) {
	t.Helper()
	var known []*Entry
	for h := range p.active {
		e, _ := p.Get(h)
		known = append(known, e)
	}
	slices.SortFunc(known, func(a, b *Entry) int { return a.Hash.Cmp(b.Hash) })
	if len(known) == 0 || rng.IntN(3) == 0 {
		b := bundle(p.Slot()+5, transfer("alice", chainA, uint64(round)), relayStep(chainB))
		add(t, p, b)
		return
	}
	e := known[rng.IntN(len(known))]
	switch rng.IntN(7) {
	case 0:
		require.NoError(t, p.Done(e.Hash, executed(e, p.Slot(), uint64(round), "again")))
	case 1:
		_ = p.Done(e.Hash, failed(Retry, "later")) // if it is pending
	case 2:
		_ = p.Done(e.Hash, failed(Fail, "never"))
	case 3:
		p.Replaced(chainA, uint64(max(0, round-rng.IntN(4))))
	case 4:
		p.Settled(chainB, uint64(max(0, round-10)))
	case 5:
		p.Advance(p.Slot() + 1)
	case 6:
		sig, err := crypto.Sign(accounts.TextHash([]byte(CancelText(e.Hash))), key("alice"))
		require.NoError(t, err)
		_ = p.Cancel(e.Hash, sig) // if it is pending
	}
}

// After every Save the file holds what the pool does, whatever has changed in between and however
// often it was written anew; and whatever a crash leaves of the last change, what was saved before.
func TestSaveChanges(t *testing.T) {
	t.Parallel()
	for _, seed := range testflags.Seeds(6) {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		p := newPool(Config{UndoneRetention: 20, MaxPerSender: 1000})
		path, torn := filepath.Join(t.TempDir(), "bundles"), filepath.Join(t.TempDir(), "torn")
		var before []byte // the file
		var had []byte    // what the pool held
		grown, anew := 0, 0
		for round := range 300 {
			busy(t, p, rng, round)
			if rng.IntN(3) == 0 {
				continue
			}
			if rng.IntN(40) == 0 {
				p.store.disk = nil // written anew, as when the changes have become long
			}
			if p.version == p.store.savedVersion {
				continue // slots alone are not saved
			}
			require.NoError(t, p.Save(path))
			data, err := os.ReadFile(path)
			require.NoError(t, err)
			q := newPool(Config{UndoneRetention: 20})
			require.NoError(t, q.Load(path))
			now := q.Snapshot()
			require.Equal(t, p.Snapshot(), now, "seed %d, round %d", seed, round)
			if !bytes.HasPrefix(data, before) || before == nil {
				anew++
			} else if cut := len(data) - len(before); cut > 0 {
				grown++
				part, from := slices.Clone(data), len(before)
				switch rng.IntN(3) {
				case 0:
					part = part[:from+rng.IntN(cut)]
				case 1: // the file has its length already
					clear(part[from+rng.IntN(cut):])
				case 2: // and its end, but not its beginning
					clear(part[from : from+1+rng.IntN(cut)])
				}
				require.NoError(t, os.WriteFile(torn, part, 0o600))
				require.NoError(t, q.Load(torn))
				if !bytes.Equal(part, data) {
					require.Equal(t, had, q.Snapshot(), "seed %d, round %d", seed, round)
				}
			}
			before, had = data, now
		}
		require.Greater(t, grown, 20)
		require.Greater(t, anew, 1)
	}
}

// A forgotten bundle leaves the file, and what Sync has written is not written again. Load would hide both.
func TestForgottenLeavesTheFile(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*Pool, string) error{"Sync": (*Pool).Sync, "Save": (*Pool).Save} {
		p := newPool(Config{MaxFinished: 1})
		path := filepath.Join(t.TempDir(), "bundles")
		forgotten := add(t, p, bundle(now+9, transfer("alice", chainA, 0)))
		cancelled := add(t, p, bundle(now+9, transfer("bob", chainA, 0)))
		require.NoError(t, p.Save(path))
		require.NoError(t, p.Done(forgotten.Hash, failed(Fail, "no")))
		sig, err := crypto.Sign(accounts.TextHash([]byte(CancelText(cancelled.Hash))), key("bob"))
		require.NoError(t, err)
		require.NoError(t, p.Cancel(cancelled.Hash, sig))
		require.NoError(t, write(p, path))

		data, err := os.ReadFile(path)
		require.NoError(t, err)
		file, _, err := parse(data)
		require.NoError(t, err)
		require.Len(t, file.Bundles, 1, name)
		require.Equal(t, cancelled.Arrival, file.Bundles[0].Arrival, name)
		require.Empty(t, p.touched, name)
		require.Len(t, p.store.disk.entries, 1, name)
	}
}

// requireStored checks that a file has the pool's bundles. It does not load it, which would forget old ones.
func requireStored(t require.TestingT, p *Pool, data []byte) {
	file, _, err := parse(data)
	require.NoError(t, err)
	pool, _, err := parse(p.Snapshot())
	require.NoError(t, err)
	require.ElementsMatch(t, pool.Bundles, file.Bundles)
	require.ElementsMatch(t, pool.Withdrawn, file.Withdrawn)
}

// Changes that leave a bundle's state as it is reach the file too.
func TestSaveWithoutNewState(t *testing.T) {
	t.Parallel()
	p := newPool(Config{})
	path := filepath.Join(t.TempDir(), "bundles")
	e := add(t, p, bundle(now+9, transfer("alice", chainA, 0)))
	earlier := p.Snapshot()
	unmeasured := executed(e, now, 3, "")
	unmeasured.Result.Items[0].GasUsed = 0
	saved := func(err error) {
		t.Helper()
		require.NoError(t, err)
		require.NoError(t, p.Save(path))
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		requireStored(t, p, data)
	}
	saved(nil)
	saved(p.Done(e.Hash, failed(Wait, "no room")))
	saved(p.Done(e.Hash, failed(Retry, "later")))
	saved(p.Done(e.Hash, unmeasured))
	p.Results(map[common.Hash]Ran{e.Transactions[0].Hash(): {GasUsed: 7, Status: 1}})
	saved(nil)
	saved(p.Restore(earlier))
}

// The file does not grow for ever.
func TestSaveIsBounded(t *testing.T) {
	t.Parallel()
	p := newPool(Config{})
	path := filepath.Join(t.TempDir(), "bundles")
	e := add(t, p, bundle(now+9, transfer("alice", chainA, 0)))
	least, most := int64(math.MaxInt64), int64(0)
	for i := range 20_000 {
		require.NoError(t, p.Done(e.Hash, failed(Retry, fmt.Sprint(i))))
		p.store.writing.Lock() // a Save of every one would take a sync each
		if p.store.disk != nil && i%100 != 0 {
			p.store.disk.size += 300
			st, err := os.Stat(path)
			require.NoError(t, err)
			require.NoError(t, os.Truncate(path, st.Size()+300))
		}
		p.store.writing.Unlock()
		if i%100 != 0 {
			continue
		}
		require.NoError(t, p.Save(path))
		least, most = min(least, p.store.disk.size), max(most, p.store.disk.size)
	}
	require.Less(t, most, int64(2*minCompact))
	require.Less(t, least, int64(10_000))
}

// A change that was not written as it should be is not built upon.
func TestSaveAfterAnError(t *testing.T) {
	t.Parallel()
	p := newPool(Config{})
	path := filepath.Join(t.TempDir(), "bundles")
	save := func() {
		t.Helper()
		require.NoError(t, p.Save(path))
		q := newPool(Config{})
		require.NoError(t, q.Load(path))
		require.Equal(t, p.Snapshot(), q.Snapshot())
	}
	save()
	for i, spoil := range []func(){
		func() { require.NoError(t, os.Remove(path)) },
		func() { require.NoError(t, os.Truncate(path, 10)) },
		func() { require.NoError(t, os.WriteFile(path, []byte("another's"), 0o600)) },
	} {
		spoil()
		add(t, p, bundle(now+9, transfer("alice", chainA, uint64(i))))
		save()
	}
	add(t, p, bundle(now+9, transfer("bob", chainA, 0)))
	require.Error(t, p.Save(filepath.Join(t.TempDir(), "absent", "bundles")))
	require.Nil(t, p.store.disk)
	save()
}

func TestRestoreWithoutAChain(t *testing.T) {
	t.Parallel()
	p := newFilledPool(t)
	q := newPool(Config{Chains: []sequence.ChainID{chainA}})
	require.NoError(t, q.Restore(p.Snapshot()))
	require.Equal(t, Pending, state(t, q, p.pending.Hash))
	_, err := q.Status(p.again.Hash)
	require.ErrorIs(t, err, ErrUnknownBundle)
}

// FuzzRestore: no bytes panic, and what is taken in is encoded in one way.
func FuzzRestore(f *testing.F) {
	p := newPool(Config{})
	e, err := p.Add(bundle(now+9, transfer("alice", chainA, 0), relayStep(chainB)))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(p.Snapshot()[len(magic5)+frameHeaderSize:], []byte{})
	entry, _ := p.Get(e)
	if err := p.Done(e, executed(entry, now, 3, "")); err != nil {
		f.Fatal(err)
	}
	p.Settled(chainA, 2)
	s, _, err := parse(p.Snapshot())
	if err != nil {
		f.Fatal(err)
	}
	next, err := rlp.EncodeToBytes(&change{Slot: now, Arrivals: s.Arrivals, Bundles: s.Bundles, Removed: []uint64{7}, Withdrawn: []withdrawnRecord{{e, now}}, NotWithdrawn: []common.Hash{{1}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(p.Snapshot()[len(magic5)+frameHeaderSize:], next)
	f.Fuzz(func(t *testing.T, body, change []byte) {
		q := newPool(Config{})
		data := slices.Concat(magic5, frameKey(nil).frameBody(body))
		if len(change) > 0 {
			data = append(data, keyOf(data).frameBody(change)...)
		}
		if q.Restore(data) != nil {
			return
		}
		again := newPool(Config{})
		require.NoError(t, again.Restore(q.Snapshot()))
		require.Equal(t, q.Snapshot(), again.Snapshot())
	})
}
