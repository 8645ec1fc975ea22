package bundlepool

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Whose places a bundle takes.
//
// Bundles are anonymous, and whoever has seen a signed transaction can put it into one: from the
// public pool, or from another bundle. So a bundle takes a place of those accounts only that
// have signed something for it that is new here, a transaction or the replacement ID, and can pay for their transactions.
// Nobody can use up the places of others with what they have signed before, or fill the pool with keys that cost nothing.
//
// All other bundles are called repeats. They take no account's place, and have Config.MaxRepeats places together. One that
// may begin earlier, or arrives later, takes the place of another; and every repeat makes room for a bundle that is none.
//
// When there are no more repeats, a bundle gives way to one of lower risk, or else the one whose new transactions pay the
// sequencer least to one that pays minRaise percent more. Fees alone would not do: a bundle that never runs can offer any.

// repeatBytes is the part of Config.MaxBytes that repeats may have: one of this many.
const repeatBytes = 8

// waitingBundles are the pending ones.
type waitingBundles struct {
	byArrival []*record
	bytes     int
	places    map[common.Address]int    // how many each account has taken
	nonces    map[chainAccount][]uint64 // of the wallet transactions among them
}

func compareArrival(r *record, arrival uint64) int { return cmp.Compare(r.entry.Arrival, arrival) }

func (w *waitingBundles) add(r *record) {
	at, _ := slices.BinarySearchFunc(w.byArrival, r.entry.Arrival, compareArrival)
	w.byArrival = slices.Insert(w.byArrival, at, r)
	w.bytes += r.entry.Size
	if r.undone > 0 { // it has to be executed again, whoever sent it
		return
	}
	r.placesOf, r.worth = r.entry.newSigners(r.repeated), r.entry.worth(r.repeated)
	for _, account := range r.placesOf {
		w.places[account]++
		if at, ok := r.entry.walletNonce(); ok {
			w.nonces[at.chainAccount] = append(w.nonces[at.chainAccount], at.nonce)
		}
	}
}

func (w *waitingBundles) remove(r *record) {
	at, _ := slices.BinarySearchFunc(w.byArrival, r.entry.Arrival, compareArrival)
	w.byArrival = slices.Delete(w.byArrival, at, at+1)
	w.bytes -= r.entry.Size
	for _, account := range r.placesOf {
		w.places[account]--
		if w.places[account] == 0 {
			delete(w.places, account)
		}
		if at, ok := r.entry.walletNonce(); ok {
			i := slices.Index(w.nonces[at.chainAccount], at.nonce)
			w.nonces[at.chainAccount] = slices.Delete(w.nonces[at.chainAccount], i, i+1)
			if len(w.nonces[at.chainAccount]) == 0 {
				delete(w.nonces, at.chainAccount)
			}
		}
	}
	r.placesOf = nil
}

// isRepeat says whether a waiting bundle takes nobody's place.
func (r *record) isRepeat() bool { return r.undone == 0 && len(r.placesOf) == 0 }

// newSigners are the accounts that have signed something new for a bundle, given what is not new.
func (e *Entry) newSigners(repeated []uint64) []common.Address {
	var out []common.Address
	add := func(item int, account common.Address) {
		if !slices.Contains(repeated, uint64(item)) && !slices.Contains(out, account) {
			out = append(out, account)
		}
	}
	for i := range e.Transactions {
		if e.signed(i) {
			add(i, e.Senders[i])
		}
	}
	// Accounts that send nothing in the bundle could sign replacement IDs without end.
	if n, ok := e.Name(); ok && slices.Contains(e.Senders, n.Owner) {
		add(len(e.Transactions), n.Owner)
	}
	return out
}

// worth is what a bundle's transactions pay the sequencer at most, in wei, without those that take no place.
func (e *Entry) worth(repeated []uint64) *big.Int {
	if e.Bundle.Intent() != nil && len(e.newSigners(repeated)) > 0 {
		return e.Bid
	}
	sum := new(big.Int)
	for i, tx := range e.Transactions {
		if tx != nil && !slices.Contains(repeated, uint64(i)) {
			sum.Add(sum, maxTip(tx))
		}
	}
	return sum
}

// repeatedItems lists the items of a bundle that arrives which take nobody's place: the cheap ones, and those that are
// not new. Its replacement ID counts as one more item. resent: the bundle itself was here before.
func (m *memory) repeatedItems(e *Entry, cheap []uint64, resent bool) []uint64 {
	var out []uint64
	for i := range e.Transactions {
		if !e.signed(i) {
			continue
		}
		isNew := !resent && !m.hasSeen(e.chainTx(i))
		if !isNew || slices.Contains(cheap, uint64(i)) {
			out = append(out, uint64(i))
		}
	}
	if _, ok := e.Name(); ok && resent {
		out = append(out, uint64(len(e.Transactions)))
	}
	return out
}

// chainTx names the transaction of an item.
func (e *Entry) chainTx(item int) chainTx {
	if e.Bundle.Intent() != nil {
		return chainTx{e.Bundle.Items[item].Chain, e.digest}
	}
	return chainTx{e.Bundle.Items[item].Chain, e.Transactions[item].Hash()}
}

// remember counts the transactions of a bundle that the pool begins to know as seen.
func (m *memory) remember(e *Entry) {
	m.countSeen(e, 1)
	m.indexWalletTx(e, true)
	m.tags[e.tag] = e.Hash
}

// forget is for a bundle that the pool knows no longer.
func (m *memory) forget(e *Entry) {
	m.outdate(e.Hash)
	m.countSeen(e, -1)
	m.indexWalletTx(e, false)
	delete(m.tags, e.tag)
	delete(m.awaited, e.Hash)
	delete(m.archivable, e.Hash)
}

// hasSeen says whether a known bundle has a transaction.
func (m *memory) hasSeen(tx chainTx) bool {
	return m.seen[tx] > 0 || len(m.archive.with(transactionKey(tx))) > 0
}

func (m *memory) countSeen(e *Entry, by int) {
	for i := range e.Transactions {
		if !e.signed(i) {
			continue
		}
		id := e.chainTx(i)
		m.seen[id] += by
		if m.seen[id] == 0 {
			delete(m.seen, id)
		}
	}
}

// makeRoom makes room for a bundle, or says why there is none. Then no other has given way.
func (m *memory) makeRoom(e *Entry, repeated []uint64) error {
	accounts := e.newSigners(repeated)
	for _, a := range accounts {
		if m.waiting.places[a] >= m.placesFor(e) {
			return fmt.Errorf("%w: %s has %d, at most %d may wait; send it again later", ErrSenderLimit, a, m.waiting.places[a], m.cfg.MaxPerSender)
		}
	}
	e.risk = m.risk(e)
	left := remaining{bundles: m.waiting.byArrival, bytes: m.waiting.bytes}
	if len(accounts) == 0 {
		if err := m.roomForRepeat(e, &left); err != nil {
			return err
		}
	}
	for len(left.bundles) >= m.cfg.MaxBundles || left.bytes+e.Size > m.cfg.MaxBytes {
		if repeats := m.repeats(left.bundles); repeats.last != nil && len(accounts) > 0 {
			left.without(repeats.last, repeatGaveWay)
			continue
		}
		least, advice := m.givesWay(e, e.worth(repeated), left.bundles)
		if least == nil || len(accounts) == 0 {
			return fmt.Errorf("%w: %d bundles with %d bytes wait, at most %d with %d bytes may; %s", ErrPoolFull,
				len(m.waiting.byArrival), m.waiting.bytes, m.cfg.MaxBundles, m.cfg.MaxBytes, advice)
		}
		left.without(least, "it gave way to another bundle, as the pool is full: raise the priority fees, or send it again later")
	}
	for _, g := range left.gaveWay {
		m.evict(g.record, g.reason)
	}
	return nil
}

// remaining is what would go on waiting if some bundles gave way.
type remaining struct {
	bundles []*record // by arrival
	bytes   int
	gaveWay []gaveWay
}

type gaveWay struct {
	record *record
	reason string
}

func (l *remaining) without(r *record, reason string) {
	at, _ := slices.BinarySearchFunc(l.bundles, r.entry.Arrival, compareArrival)
	l.bundles = slices.Concat(l.bundles[:at], l.bundles[at+1:])
	l.bytes -= r.entry.Size
	l.gaveWay = append(l.gaveWay, gaveWay{r, reason})
}

// givesWay returns the bundle that makes room for another in a full pool, or nil and what its sender can do.
func (m *memory) givesWay(e *Entry, worth *big.Int, waiting []*record) (_ *record, advice string) {
	q := m.quarterOf(waiting)
	least := leastWorth(waiting, func(r *record) bool { return !r.entry.inQuarter() || r == q.weakest && !q.holds(0, 0) })
	advice = howToGetIn(e, least)
	outbids := least != nil && ranksAtLeast(e.risk, worth, least.entry.risk, raised(least.worth))
	switch {
	case outbids, e.inQuarter() && q.holds(1, e.Size):
		return least, advice
	case !e.inQuarter() || q.weakest == nil:
		return nil, advice
	case m.stale(q.weakest) || e.tip().Cmp(raised(q.weakest.entry.tip())) >= 0:
		return q.weakest, advice
	}
	return nil, fmt.Sprintf("tip %d wei per gas or more, or send it again later", raised(q.weakest.entry.tip()))
}

// ranksAtLeast compares the claims of two bundles to a place: the lower risk wins, and then the higher worth.
func ranksAtLeast(risk int, worth *big.Int, otherRisk int, otherWorth *big.Int) bool {
	if risk != otherRisk {
		return risk < otherRisk
	}
	return worth.Cmp(otherWorth) >= 0
}

// leastWorth is the waiting bundle that gives way first, nil if none does: not those that were executed once.
func leastWorth(waiting []*record, among func(*record) bool) (least *record) {
	for _, r := range waiting {
		evictable := r.undone == 0 && among(r)
		if evictable && (least == nil || ranksAtLeast(least.entry.risk, least.worth, r.entry.risk, r.worth)) {
			least = r
		}
	}
	return least
}

func howToGetIn(e *Entry, least *record) string {
	if least == nil {
		return "send it again later"
	}
	if least.entry.risk < e.risk {
		return "lower its gas limits, or send it again later"
	}
	return fmt.Sprintf("pay %s wei of priority fees or more, or send it again later", raised(least.worth))
}

// raised is the least that a bundle has to pay instead of another, in wei.
func raised(wei *big.Int) *big.Int {
	out := new(big.Int).Mul(wei, big.NewInt(100+minRaise))
	out.Div(out, big.NewInt(100))
	if out.Cmp(wei) <= 0 {
		out.Add(wei, common.Big1)
	}
	return out
}

// roomForRepeat makes room among the other repeats.
func (m *memory) roomForRepeat(e *Entry, left *remaining) error {
	for {
		repeats := m.repeats(left.bundles)
		if repeats.count < m.cfg.MaxRepeats && (repeats.count == 0 || repeats.bytes+e.Size <= m.cfg.MaxBytes/repeatBytes) {
			return nil
		}
		if m.firstSlot(repeats.last.entry) < m.firstSlot(e) {
			return fmt.Errorf("%w: its transactions were seen before, or their senders cannot pay for them, and %d such bundles wait that may begin earlier; "+
				"sign a transaction or a replacement ID for it, or send it again later", ErrPoolFull, repeats.count)
		}
		left.without(repeats.last, repeatGaveWay)
	}
}

type repeatStats struct {
	count, bytes int
	last         *record // begins last; of several, the one that arrived first
}

func (m *memory) repeats(waiting []*record) (s repeatStats) {
	for _, r := range waiting {
		if !r.isRepeat() {
			continue
		}
		s.count++
		s.bytes += r.entry.Size
		if s.last == nil || m.firstSlot(r.entry) > m.firstSlot(s.last.entry) {
			s.last = r
		}
	}
	return s
}

// firstSlot is the first one in which a bundle may be executed from now on.
func (m *memory) firstSlot(e *Entry) sequence.Slot { return max(e.Bundle.First(), m.slot) }

const repeatGaveWay = "it gave way to another bundle: its transactions were seen before, or their senders could not pay for them; " +
	"sign a transaction or a replacement ID for it, or send it again"

// evict drops a bundle that makes room for another. Other operators may still run it.
func (m *memory) evict(r *record, reason string) {
	m.setAside(r, reason)
	m.log.Debug("Bundle gave way to another", "bundle", r.entry.Hash)
}
