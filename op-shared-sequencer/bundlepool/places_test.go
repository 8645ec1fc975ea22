package bundlepool

import (
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// chainsKnow answers as chains on which these transactions are in the public pool, and the next nonces
// of accounts are as given.
type chainsKnow struct {
	public []common.Hash
	nonces map[common.Address]uint64
	at     sequence.Slot
	rich   map[common.Address]bool // nil: balances are not known
}

func (c *chainsKnow) known(txs []Sent) []Known {
	out := make([]Known, len(txs))
	for i, tx := range txs {
		out[i] = Known{Nonce: c.nonces[tx.Sender], At: c.at, Public: slices.Contains(c.public, tx.Hash)}
		if c.rich != nil {
			out[i].Balance = new(big.Int)
		}
		if c.rich[tx.Sender] {
			out[i].Balance.SetUint64(1e18)
		}
	}
	return out
}

// publish puts a transaction into the public pool.
func (c *chainsKnow) publish(item sequence.BundleItem) {
	c.public = append(c.public, crypto.Keccak256Hash(item.Transaction))
}

// later is a bundle that waits for a late first slot.
func later(wait sequence.Slot, last sequence.Slot, items ...sequence.BundleItem) *sequence.Bundle {
	b := bundle(last, items...)
	b.Terms = &sequence.Terms{First: now + wait}
	return b
}

// Whoever names the transactions of an account, as often as he likes, uses up none of its places.
func TestStrangersUseUpNoPlaces(t *testing.T) {
	t.Parallel()
	for name, known := range map[string]func(t *testing.T, p *Pool, c *chainsKnow, item sequence.BundleItem){
		"public": func(_ *testing.T, _ *Pool, c *chainsKnow, item sequence.BundleItem) { c.publish(item) },
		"in a bundle that failed": func(t *testing.T, p *Pool, _ *chainsKnow, item sequence.BundleItem) {
			require.NoError(t, p.Done(add(t, p, bundle(now+1, item)).Hash, failed(Fail, "reverted")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := new(chainsKnow)
			p := newPool(Config{MaxPerSender: 4, MaxBundles: 80, Known: c.known})
			for nonce := range uint64(8) {
				item := transfer("alice", chainA, nonce)
				known(t, p, c, item)
				for i := range sequence.Slot(8) { // only the last slot differs
					add(t, p, later(500, now+540+i, item))
				}
			}
			add(t, p, bundle(now+9, transfer("alice", chainA, 8)))
			add(t, p, bundle(now+9, transfer("alice", chainA, 0), transfer("alice", chainB, 0)))

			q := newPool(p.cfg) // nor after a restart
			require.NoError(t, q.Restore(p.Snapshot()))
			add(t, q, bundle(now+9, transfer("alice", chainA, 9)))
			add(t, q, bundle(now+9, transfer("alice", chainA, 10)))
			_, err := q.Add(bundle(now+9, transfer("alice", chainA, 11)))
			require.ErrorIs(t, err, ErrSenderLimit, "the four that she has signed count")
		})
	}
}

// What was signed for one bundle can be copied into others while it waits.
func TestCopiesOfWaitingBundles(t *testing.T) {
	t.Parallel()
	p := newPool(Config{MaxPerSender: 2})
	own := transfer("alice", chainA, 0)
	add(t, p, bundle(now+9, own))
	for i := range sequence.Slot(30) {
		add(t, p, later(500, now+540+i, own))
	}
	add(t, p, bundle(now+9, transfer("alice", chainA, 1)))
	_, err := p.Add(bundle(now+9, transfer("alice", chainA, 2)))
	require.ErrorIs(t, err, ErrSenderLimit)
}

// Repeats have a part of the places, and give way to everything else.
func TestRepeatsGiveWay(t *testing.T) {
	t.Parallel()
	c := new(chainsKnow)
	p := newPool(Config{MaxBundles: 6, MaxRepeats: 3, Known: c.known})
	item := transfer("alice", chainA, 0)
	c.publish(item)
	var repeats []common.Hash
	for i := range sequence.Slot(5) {
		repeats = append(repeats, add(t, p, later(100, now+200+i, item)).Hash)
	}
	states := func(want ...State) {
		t.Helper()
		var got []State
		for _, h := range repeats {
			got = append(got, state(t, p, h))
		}
		require.Equal(t, want, got)
	}
	states(Failed, Failed, Pending, Pending, Pending)
	st, err := p.Status(repeats[0])
	require.NoError(t, err)
	require.Contains(t, st.Failure.Reason, "were seen before")

	// One that begins later finds no place; the sender's own, which may begin now, does.
	_, err = p.Add(later(101, now+200, item))
	require.ErrorIs(t, err, ErrPoolFull)
	repeats = append(repeats, add(t, p, bundle(now+1, item)).Hash)
	states(Failed, Failed, Failed, Pending, Pending, Pending)

	for nonce := range uint64(5) {
		add(t, p, bundle(now+9, transfer("bob", chainB, nonce)))
	}
	states(Failed, Failed, Failed, Failed, Failed, Pending)
	add(t, p, bundle(now+9, transfer("bob", chainB, 5)))
	states(Failed, Failed, Failed, Failed, Failed, Failed)
	_, err = p.Add(bundle(now+9, transfer("bob", chainB, 6)))
	require.ErrorIs(t, err, ErrPoolFull)
}

// A signature over the replacement ID is something new too, if a sender of the bundle made it, and
// only once.
func TestReplacementIDTakesAPlace(t *testing.T) {
	t.Parallel()
	c := new(chainsKnow)
	p := newPool(Config{MaxRepeats: 1, MaxPerSender: 1, Known: c.known})
	item := transfer("alice", chainA, 0)
	c.publish(item)
	named := func(who string, id byte) *sequence.Bundle {
		b := bundle(now+9, item)
		b.Terms = &sequence.Terms{ReplacementID: common.Hash{id}}
		sig, err := crypto.Sign(accounts.TextHash([]byte(b.ReplacementText())), key(who))
		require.NoError(t, err)
		b.Terms.Signature = sig
		return b
	}
	own := add(t, p, named("alice", 1))
	_, err := p.Add(named("alice", 2))
	require.ErrorIs(t, err, ErrSenderLimit)
	strangers := []*Entry{add(t, p, named("mallory", 1)), add(t, p, named("mallory", 2))}
	require.Equal(t, Failed, state(t, p, strangers[0].Hash), "they share the one place of repeats")
	require.Equal(t, Pending, state(t, p, own.Hash))
	require.NoError(t, p.Done(own.Hash, failed(Fail, "no")))
	add(t, p, own.Bundle) // by whoever has seen it
	add(t, p, bundle(now+9, transfer("alice", chainB, 0)))
}

// Files of the version before repeats were noted open whole. What a stranger had put into one counts
// for its sender once.
func TestRestoreWithoutRepeats(t *testing.T) {
	t.Parallel()
	type record struct { // as it was
		Bundle           []byte
		Arrival          uint64
		State            string
		Attempts, Undone uint64
		Slot, Finished   sequence.Slot
		Items            []storedItem
		Failure          []storedFailure
		PutOff, Timeouts uint64
		Spent            []chainTx
		Gone             []sequence.ChainID
		UndoneAt         sequence.Slot
	}
	var old struct {
		Slot    sequence.Slot
		Arrival uint64
		Settled []settledRecord
		Bundles []record
	}
	old.Slot, old.Arrival = now, 40
	for i := range uint64(32) {
		b := later(500, now+540+sequence.Slot(i), transfer("alice", chainA, 0))
		old.Bundles = append(old.Bundles, record{Bundle: b.Encode(), Arrival: i + 1, State: string(Pending)})
	}
	body, err := rlp.EncodeToBytes(&old)
	require.NoError(t, err)
	p := newPool(Config{MaxPerSender: 2})
	require.NoError(t, p.Restore(slices.Concat(magic3, frameKey(nil).frameBody(body))))
	require.Equal(t, 32, p.Stats().Pending)
	add(t, p, bundle(now+9, transfer("alice", chainA, 1)))
	_, err = p.Add(bundle(now+9, transfer("alice", chainA, 2)))
	require.ErrorIs(t, err, ErrSenderLimit)
	var again snapshot
	require.NoError(t, rlp.DecodeBytes(body, &again))
	require.Len(t, again.Bundles, 32)
}

// A pool that has ended all its bundles and forgotten them keeps nothing of them.
func TestForgottenTransactions(t *testing.T) {
	t.Parallel()
	chains := new(chainsKnow)
	p := newPool(Config{Retention: 5, UndoneRetention: 5, Known: chains.known})
	e := add(t, p, bundle(now+2, transfer("alice", chainA, 0)))
	add(t, p, bundle(now+3, transfer("alice", chainA, 0), transfer("bob", chainB, 0)))
	require.NoError(t, p.Done(e.Hash, executed(e, now, 3, "")))
	p.Advance(now + 4)
	p.Replaced(chainA, 3)
	require.Len(t, p.seen, 2)
	chains.nonces = map[common.Address]uint64{alice: 1}
	passADay(p, chains)
	require.Empty(t, p.seen)
	require.Empty(t, p.waiting.places)
}

// tipped is a transaction that pays the sequencer 21000 times the tip.
func tipped(name string, nonce uint64, tip int64) sequence.BundleItem {
	return sequence.BundleItem{Chain: chainA, Transaction: sign(name, chainA, &types.DynamicFeeTx{
		ChainID: chainA.ID().ToBig(), Nonce: nonce, To: &common.Address{1}, Gas: 21000, GasFeeCap: big.NewInt(1e9), GasTipCap: big.NewInt(tip),
	})}
}

// Keys that cost nothing do not fill the pool.
func TestUnfundedKeys(t *testing.T) {
	t.Parallel()
	p := newPool(Config{MaxBundles: 40, Known: (&chainsKnow{rich: map[common.Address]bool{alice: true}}).known})
	for i := range 100 {
		_, _ = p.Add(bundle(now+500, tipped(fmt.Sprint("nobody ", i), 0, 1e8)))
	}
	require.Equal(t, 5, p.Stats().Pending)
	for i := range uint64(32) {
		add(t, p, bundle(now+9, tipped("alice", i, 1)))
	}
}

// An account that is paid in the bundle itself may send from it.
func TestFundedInTheBundle(t *testing.T) {
	t.Parallel()
	p := newPool(Config{MaxPerSender: 1, Known: (&chainsKnow{rich: map[common.Address]bool{alice: true}}).known})
	add(t, p, bundle(now+9, tipped("alice", 0, 1), tipped("new", 0, 1)))
	_, err := p.Add(bundle(now+9, tipped("alice", 1, 1), tipped("new", 1, 1)))
	require.ErrorIs(t, err, ErrSenderLimit)
	require.ErrorContains(t, err, alice.Hex())
}

// When the pool is full, the least worth gives way.
func TestLeastWorthGivesWay(t *testing.T) {
	t.Parallel()
	p := newPool(Config{MaxBundles: 4})
	var sent []common.Hash
	for i, tip := range []int64{300, 100, 200, 400} {
		sent = append(sent, add(t, p, bundle(now+9, tipped("alice", uint64(i), tip))).Hash)
	}
	_, err := p.Add(bundle(now+9, tipped("bob", 0, 109)))
	require.ErrorIs(t, err, ErrPoolFull)
	require.ErrorContains(t, err, "pay 2310000 wei of priority fees or more")
	add(t, p, bundle(now+9, tipped("bob", 0, 110)))
	st, err := p.Status(sent[1])
	require.NoError(t, err)
	require.Equal(t, Failed, st.State)
	require.Contains(t, st.Failure.Reason, "gave way")

	// What somebody else has signed is nothing worth: carol's own transaction is.
	seen := tipped("alice", 3, 400)
	_, err = p.Add(bundle(now+9, seen, tipped("carol", 0, 1)))
	require.ErrorIs(t, err, ErrPoolFull)

	q := newPool(p.cfg) // worth is known after a restart
	require.NoError(t, q.Restore(p.Snapshot()))
	add(t, q, bundle(now+9, tipped("carol", 0, 190)))
	require.Equal(t, Pending, state(t, q, sent[2]))
}

// A bundle that needs the places of several others and cannot have all of them takes none.
func TestRefusedBundleEndsNoOther(t *testing.T) {
	t.Parallel()
	known := &chainsKnow{rich: map[common.Address]bool{alice: true, crypto.PubkeyToAddress(key("bob").PublicKey): true}}
	p := newPool(Config{Known: known.known})
	poor := add(t, p, bundle(now+9, tipped("poor", 0, 1)))
	rich := add(t, p, bundle(now+9, tipped("alice", 0, 1000)))
	p.cfg.MaxBytes = poor.Size + rich.Size
	_, err := p.Add(bundle(now+9, tipped("bob", 0, 1), tipped("bob", 1, 1)))
	require.ErrorIs(t, err, ErrPoolFull)
	require.Equal(t, Pending, state(t, p, poor.Hash))
	require.Equal(t, Pending, state(t, p, rich.Hash))
}

// What became of a bundle is not forgotten because others send what costs nothing.
func TestRepeatsPushOutNoMemory(t *testing.T) {
	t.Parallel()
	p := newPool(Config{MaxBundles: 8, MaxFinished: 16, Known: (&chainsKnow{rich: map[common.Address]bool{alice: true}}).known})
	own := add(t, p, bundle(now+9, tipped("alice", 0, 1)))
	require.NoError(t, p.Done(own.Hash, failed(Fail, "reverted")))
	for i := range 100 {
		e := add(t, p, bundle(now+9, tipped(fmt.Sprint("nobody ", i), 0, 1)))
		require.NoError(t, p.Done(e.Hash, failed(Fail, "no money")))
	}
	require.Equal(t, Failed, state(t, p, own.Hash))
	require.Equal(t, 3, p.Stats().Finished)
}
