package bundlepool

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

// The model says what the pool must answer, from the history of each bundle alone and
// with none of the pool's bookkeeping.

type modelBundle struct {
	entry    *Entry
	state    State
	place    int // in the order of arrival
	attempts uint64
	putOff   int // since it was sent or executed, as are
	timeouts int
	undone   uint64
	replaced map[sequence.ChainID]bool // chains whose block of the last execution was replaced; nil if none was
	undoneAt sequence.Slot
	runs     []Outcome // executions, the last one first
	ended    sequence.Slot
	mayGo    bool // old enough to have been forgotten
	signers  []common.Address
}

var (
	modelChains = []sequence.ChainID{chainA, chainB, chainC}
	modelConfig = Config{
		Chains: modelChains, MaxBundles: 6, MaxPerSender: 2, MaxRepeats: 3, MaxAhead: 25,
		Retention: 8, UndoneRetention: 12, MaxFinished: 1000,
	}
)

// model has the pool, what the pool must answer, and the actions that change both.
type model struct {
	stored  map[common.Hash]storedRecord // after the last action
	pool    *Pool
	all     []*sequence.Bundle // that may be sent
	slot    sequence.Slot
	places  int
	known   map[common.Hash]*modelBundle
	settled map[sequence.ChainID]int64 // -1: nothing
	salt    int
}

func newModel(all []*sequence.Bundle) *model {
	return &model{
		pool: newPool(modelConfig), all: all, slot: now, known: map[common.Hash]*modelBundle{},
		settled: map[sequence.ChainID]int64{chainA: -1, chainB: -1, chainC: -1},
	}
}

// modelBundles share transactions and senders, over one to three chains.
func modelBundles() (all []*sequence.Bundle) {
	for i, items := range [][]sequence.BundleItem{
		{transfer("alice", chainA, 0)},
		{transfer("alice", chainA, 0), relayStep(chainB)},
		{transfer("alice", chainB, 0), transfer("bob", chainA, 0)},
		{transfer("bob", chainA, 0), transfer("carol", chainC, 0), relayStep(chainB)},
		{transfer("carol", chainC, 0), transfer("carol", chainC, 1), relayStep(chainA)},
		{transfer("dave", chainB, 5), relayStep(chainC), relayStep(chainA)},
	} {
		for _, life := range []sequence.Slot{3, 9, 30} {
			all = append(all, bundle(now+life+sequence.Slot(i), items...))
		}
	}
	return all
}

func TestAgainstModel(t *testing.T) {
	t.Parallel()
	all := modelBundles()
	rapid.Check(t, func(t *rapid.T) {
		m := newModel(all)
		t.Repeat(map[string]func(*rapid.T){
			"add":             m.add,
			"advance":         m.advance,
			"execute":         m.execute,
			"fail or put off": m.failOrPutOff,
			"settle":          m.settleBlocks,
			"replace":         m.replaceBlocks,
			"reserve":         m.reserve,
			"restart":         m.restart,
			"": func(t *rapid.T) {
				m.checkStatuses(t)
				m.checkPending(t)
				m.checkStats(t)
				m.checkBlocks(t)
				m.checkTouched(t)
			},
		})
	})
}

// Actions: each does something to the pool and works out what the pool must say.

func (m *model) add(t *rapid.T) {
	b := rapid.SampledFrom(m.all).Draw(t, "new")
	want := m.expectAdd(t, b)
	h, err := m.pool.Add(b)
	if want != nil {
		require.ErrorIs(t, err, want)
	} else {
		require.NoError(t, err)
		require.Equal(t, b.Hash(), h)
	}
}

func (m *model) expectAdd(t *rapid.T, b *sequence.Bundle) error {
	have := m.known[b.Hash()]
	switch {
	case b.Expiry < m.slot:
		return ErrExpired
	case b.Expiry > m.slot+modelConfig.MaxAhead:
		return ErrTooFarAhead
	case have != nil && (have.state == Pending || have.state == Executed || have.state == Safe):
		return nil
	}
	e, err := m.pool.Check(b)
	require.NoError(t, err)
	signers := m.signersOf(e, have != nil)
	if err := m.room(signers); err != nil {
		return err
	}
	if have == nil {
		have = new(modelBundle)
		m.known[e.Hash] = have
	}
	have.entry, have.state, have.attempts, have.putOff, have.timeouts, have.signers = e, Pending, 0, 0, 0, signers
	m.places++
	have.place = m.places
	return nil
}

// advance goes on mostly, and at times back, as after a reorg.
func (m *model) advance(t *rapid.T) {
	m.slot = sequence.Slot(int64(m.slot) + rapid.SampledFrom([]int64{1, 1, 1, 2, 5, -1, -3}).Draw(t, "slots"))
	for _, b := range m.known {
		switch {
		case b.state == Pending && m.last(b) < m.slot:
			m.end(b, Expired)
		case b.state != Pending && b.state != Executed && b.state != Undone && b.ended+modelConfig.Retention < m.slot:
			b.mayGo = true
		}
	}
	m.pool.Advance(m.slot)
}

// anyKnown draws a bundle that the pool knows.
func (m *model) anyKnown(t *rapid.T) *modelBundle {
	keys := slices.SortedFunc(maps.Keys(m.known), common.Hash.Cmp)
	if len(keys) == 0 {
		t.Skip("none")
	}
	return m.known[rapid.SampledFrom(keys).Draw(t, "bundle")]
}

func (m *model) execute(t *rapid.T) {
	b := m.anyKnown(t)
	m.salt++
	o := executed(b.entry, m.slot, 0, fmt.Sprint(m.salt))
	blocks := rapid.SliceOfN(rapid.Uint64Range(0, 12), len(modelChains), len(modelChains)).Draw(t, "blocks")
	for i := range o.Result.Items {
		o.Result.Items[i].BlockNumber = blocks[slices.Index(modelChains, o.Result.Items[i].Chain)]
	}
	require.NoError(t, m.pool.Done(b.entry.Hash, o))
	repeated := len(b.runs) > 0 && (b.state == Executed || b.state == Safe) && b.runs[0].Result.Slot == o.Result.Slot &&
		sameTransactions(b.runs[0].Result.Items, o.Result.Items)
	if repeated { // possible without a relay step, in the same slot and blocks
		return
	}
	b.attempts++
	b.runs = append([]Outcome{o}, b.runs...)
	b.state, b.putOff, b.timeouts, b.replaced = Executed, 0, 0, nil
	m.settle()
}

func (m *model) failOrPutOff(t *rapid.T) {
	b := m.anyKnown(t)
	kind := rapid.SampledFrom([]OutcomeKind{Fail, Retry}).Draw(t, "kind")
	o := failed(kind, "reason")
	o.Result.Failed.Timeout = rapid.Bool().Draw(t, "timeout")
	err := m.pool.Done(b.entry.Hash, o)
	if b.state != Pending {
		require.ErrorIs(t, err, ErrNotPending)
		return
	}
	require.NoError(t, err)
	b.attempts++
	b.putOff++
	if o.Result.Failed.Timeout {
		b.timeouts++
	}
	if kind == Fail || b.timeouts == 3 {
		m.end(b, Failed)
	}
}

func (m *model) settleBlocks(t *rapid.T) {
	chain, n := rapid.SampledFrom(modelChains).Draw(t, "chain"), rapid.IntRange(0, 12).Draw(t, "block")
	m.settled[chain] = max(m.settled[chain], int64(n))
	m.settle()
	m.pool.Settled(chain, uint64(n))
}

func (m *model) replaceBlocks(t *rapid.T) {
	chain, n := rapid.SampledFrom(modelChains).Draw(t, "chain"), rapid.IntRange(0, 12).Draw(t, "block")
	m.settled[chain] = min(m.settled[chain], int64(n)-1)
	var again, undone []common.Hash
	for _, b := range m.executedIn(chain, uint64(n)) {
		before := b.state
		if before == Executed || before == Safe {
			b.state, b.replaced, b.undoneAt = Pending, map[sequence.ChainID]bool{}, m.slot
			b.undone++
		}
		b.replaced[chain] = true
		if b.state == Pending && m.last(b) < m.slot {
			m.end(b, Undone)
			undone = append(undone, b.entry.Hash)
		} else if b.state != before {
			again = append(again, b.entry.Hash)
		}
	}
	gotAgain, gotUndone := m.pool.Replaced(chain, uint64(n))
	require.Equal(t, again, gotAgain)
	require.Equal(t, undone, gotUndone)
}

// executedIn lists the bundles that have a valid block of a chain from a number on, by arrival.
func (m *model) executedIn(chain sequence.ChainID, from uint64) (out []*modelBundle) {
	for _, b := range m.known {
		if len(b.runs) > 0 && !b.replaced[chain] && slices.ContainsFunc(b.runs[0].Result.Items, func(it ItemResult) bool {
			return it.Chain == chain && it.BlockNumber >= from
		}) {
			out = append(out, b)
		}
	}
	slices.SortFunc(out, func(a, b *modelBundle) int { return a.place - b.place })
	return out
}

// reserve compares what is reserved, in the pool's slot and for a chain that catches up.
func (m *model) reserve(t *rapid.T) {
	at := sequence.Slot(int64(m.slot) + rapid.Int64Range(-5, 1).Draw(t, "at"))
	for _, chain := range modelChains {
		want := map[common.Hash]bool{}
		m.reserveExecuted(chain, at, want)
		got := m.pool.Reserved(chain, at)
		require.True(t, slices.IsSortedFunc(got, common.Hash.Cmp))
		require.Len(t, got, len(want))
		for _, h := range got {
			require.True(t, want[h])
		}
	}
}

func (m *model) reserveExecuted(chain sequence.ChainID, at sequence.Slot, want map[common.Hash]bool) {
	for _, b := range m.known {
		relayed := len(b.runs) > 1 && slices.Contains(b.entry.Transactions, nil) // in an execution before the last
		below := b.state == Executed && b.runs[0].Result.Slot < at
		switch {
		case b.state != Executed && b.state != Undone && b.state != Pending, b.state == Pending && b.undone == 0:
			continue
		case below && b.undone == 0 && !relayed:
			continue
		}
		for _, tx := range b.ownOn(chain) {
			want[tx] = true
		}
		for _, run := range b.runs { // all that ever ran: relays of earlier runs too
			for _, it := range run.Result.Items {
				if it.Chain == chain {
					want[it.TxHash] = true
				}
			}
		}
	}
}

// ownOn lists the bundle's own transactions on a chain.
func (b *modelBundle) ownOn(chain sequence.ChainID) (out []common.Hash) {
	for i, tx := range b.entry.Transactions {
		if tx != nil && b.entry.Bundle.Items[i].Chain == chain {
			out = append(out, tx.Hash())
		}
	}
	return out
}

// restart forgets nothing.
func (m *model) restart(t *rapid.T) {
	m.salt++
	next := New(modelConfig, discard())
	require.NoError(t, next.Restore(m.pool.Snapshot()))
	m.pool = next
}

// Checks after each action.

func (m *model) checkBlocks(t *rapid.T) {
	for _, chain := range modelChains {
		want := map[uint64]bool{}
		for _, b := range m.executedIn(chain, 0) {
			for _, it := range b.runs[0].Result.Items {
				if it.Chain == chain && int64(it.BlockNumber) > max(m.settled[chain], 0) {
					want[it.BlockNumber] = true
				}
			}
		}
		require.Equal(t, slices.Sorted(maps.Keys(want)), m.pool.Unsettled(chain))
	}
	anew := blockIndex{}
	for _, r := range m.pool.active {
		anew.add(r)
	}
	require.Equal(t, anew, m.pool.byBlock)
}

// checkTouched: a write leaves out only bundles that have not changed.
func (m *model) checkTouched(t *rapid.T) {
	stored := map[common.Hash]storedRecord{}
	for h, r := range m.pool.copyStored().byHash() {
		stored[h] = r.storedState()
	}
	for _, known := range []map[common.Hash]storedRecord{m.stored, stored} {
		for h := range known {
			if m.pool.touched != nil && !m.pool.touched[h] {
				require.Equal(t, m.stored[h], stored[h])
			}
		}
	}
	m.stored, m.pool.touched = stored, map[common.Hash]bool{}
}

func (m *model) checkStatuses(t *rapid.T) {
	for h, b := range m.known {
		s, err := m.pool.Status(h)
		if err != nil && b.mayGo {
			delete(m.known, h)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, b.state, s.State)
		require.Equal(t, b.undone, s.Undone)
		require.Equal(t, b.attempts, s.Attempts)
		if len(b.runs) > 0 {
			require.Equal(t, withoutData(b.runs[0].Result.Items), s.Items)
		}
		require.Equal(t, b.state == Failed || b.state == Expired || b.state == Undone, s.State.Final() && s.Failure != nil)
	}
	for _, b := range m.all {
		if m.known[b.Hash()] == nil {
			_, err := m.pool.Status(b.Hash())
			require.ErrorIs(t, err, ErrUnknownBundle)
		}
	}
}

func (m *model) checkPending(t *rapid.T) {
	pending := m.pending()
	for _, later := range []sequence.Slot{0, 4} {
		want, most := []common.Hash{}, 0
		for putOff := 0; putOff <= most; putOff++ {
			for _, b := range pending {
				most = max(most, b.putOff)
				if b.putOff == putOff && m.last(b) >= m.slot+later {
					want = append(want, b.entry.Hash)
				}
			}
		}
		require.Equal(t, want, hashes(m.pool.Pending(m.slot+later)))
	}
}

func (m *model) checkStats(t *rapid.T) {
	pending, size := m.pending(), 0
	for _, b := range pending {
		size += b.entry.Size
	}
	st := m.pool.Stats()
	require.Equal(t, len(pending), st.Pending)
	require.Equal(t, size, st.PendingBytes)
	require.Equal(t, len(m.known), st.Pending+st.Executed+st.Undone+st.Finished)
}

// The rules, without the pool's bookkeeping.

func (m *model) pending() (out []*modelBundle) {
	for _, b := range m.known {
		if b.state == Pending {
			out = append(out, b)
		}
	}
	slices.SortFunc(out, func(a, b *modelBundle) int { return a.place - b.place })
	return out
}

// last is the last slot a pending bundle may be executed in.
func (m *model) last(b *modelBundle) sequence.Slot {
	if b.replaced != nil {
		for _, c := range b.entry.Bundle.Chains() {
			if !b.replaced[c] {
				return max(b.entry.Bundle.Expiry, b.undoneAt+modelConfig.UndoneRetention)
			}
		}
	}
	return b.entry.Bundle.Expiry
}

// end is how a bundle ends that does not end well.
func (m *model) end(b *modelBundle, s State) {
	if b.undone > 0 {
		s = Undone
	}
	b.state, b.ended, b.mayGo = s, m.slot, false
}

// settle makes those executed bundles safe whose blocks are settled.
func (m *model) settle() {
	for _, b := range m.known {
		if b.state != Executed {
			continue
		}
		all := true
		for _, it := range b.runs[0].Result.Items {
			all = all && m.settled[it.Chain] >= int64(it.BlockNumber)
		}
		if all {
			b.state, b.ended, b.mayGo = Safe, m.slot, false
		}
	}
}

// signersOf are the accounts with a transaction in the bundle that no bundle had which the pool knows.
func (m *model) signersOf(e *Entry, resent bool) (out []common.Address) {
	for i, tx := range e.Transactions {
		old := resent
		for _, b := range m.known {
			old = old || slices.ContainsFunc(b.entry.Transactions, func(o *types.Transaction) bool { return tx != nil && o != nil && o.Hash() == tx.Hash() })
		}
		if tx != nil && !old && !slices.Contains(out, e.Senders[i]) {
			out = append(out, e.Senders[i])
		}
	}
	return out
}

// room makes room as the pool has to: the first repeats go, if the bundle is one, or if it needs their place.
func (m *model) room(signers []common.Address) error {
	bySigner, repeats := map[common.Address]int{}, []*modelBundle{}
	for _, b := range m.pending() {
		if b.undone > 0 {
			continue
		}
		for _, s := range b.signers {
			bySigner[s]++
		}
		if len(b.signers) == 0 {
			repeats = append(repeats, b)
		}
	}
	if slices.ContainsFunc(signers, func(s common.Address) bool { return bySigner[s] >= modelConfig.MaxPerSender }) {
		return ErrSenderLimit
	}
	tooMany := max(0, len(m.pending())+1-modelConfig.MaxBundles) // several if undone bundles wait again
	mayGo := len(repeats)
	if len(signers) == 0 {
		mayGo = max(0, len(repeats)+1-modelConfig.MaxRepeats)
	}
	if tooMany > mayGo {
		return ErrPoolFull
	}
	if len(signers) == 0 {
		tooMany = mayGo
	}
	for _, b := range repeats[:tooMany] {
		m.end(b, Failed)
	}
	return nil
}
