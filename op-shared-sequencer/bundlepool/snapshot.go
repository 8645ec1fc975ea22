package bundlepool

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/longtask"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrDamaged: what should be restored is not what Snapshot or Save made.
var ErrDamaged = errors.New("damaged bundle pool snapshot")

// How a file of the pool begins. The number is the format's; a change of it needs another. Frames
// follow: a snapshot, and changes to it. The earlier formats are only read: the fourth lacks bundles that have ended, the
// third also what is optional in storedRecord, and in the second the snapshot's checksum and the snapshot follow.
var (
	magic2 = []byte("op-shared-sequencer/bundlepool/2\n")
	magic3 = []byte("op-shared-sequencer/bundlepool/3\n")
	magic4 = []byte("op-shared-sequencer/bundlepool/4\n")
	magic5 = []byte("op-shared-sequencer/bundlepool/5\n")
)

type snapshot struct {
	Slot      sequence.Slot
	Arrivals  uint64
	Settled   []settledRecord   // ascending by chain
	Bundles   []storedRecord    // by arrival
	Withdrawn []withdrawnRecord `rlp:"optional"` // ascending by hash
	Tally     *tally            `rlp:"optional"` // from protocol version 2 on
}

// change is what differs from the snapshot and the changes before it.
type change struct {
	Slot         sequence.Slot
	Arrivals     uint64
	Settled      []settledRecord   // all of them
	Bundles      []storedRecord    // those that are new or changed
	Removed      []uint64          // arrivals of those that are no longer in it
	Withdrawn    []withdrawnRecord // those that are new
	NotWithdrawn []common.Hash     // those that are forgotten
	Tally        *tally            `rlp:"optional"` // with the lists that are new
}

type withdrawnRecord struct {
	Hash   common.Hash
	Expiry sequence.Slot
}

type settledRecord struct {
	Chain  sequence.ChainID
	Number uint64
}

// storedRecord is a record; its fields are explained there.
type storedRecord struct {
	Bundle       []byte // sequence.Bundle.Encode; empty in a change: as before
	Arrival      uint64
	State        string
	Attempts     uint64
	Undone       uint64
	Slot         sequence.Slot
	EndedAt      sequence.Slot
	Items        []storedItem
	Failure      []storedFailure // none or one
	PutOff       uint64
	Timeouts     uint64
	FormerRelays []chainTx
	ReplacedOn   []sequence.ChainID
	UndoneAt     sequence.Slot
	Repeated     []uint64 `rlp:"optional"` // ascending; in files of older versions there is none
	Public       []uint64 `rlp:"optional"` // of the fourth format; its items are in Repeated too
	ReplacedBy   []byte   `rlp:"optional"` // hash
	Standing     standing `rlp:"optional"` // from protocol version 2 on, as is the next
	Since        uint64   `rlp:"optional"`
}

type storedItem struct {
	Item         uint64
	Chain        sequence.ChainID
	TxHash       common.Hash
	BlockNumber  uint64
	Status       uint64
	GasUsed      uint64
	RevertReason string
}

type storedFailure struct {
	Item       uint64 // index + 1, so that none is 0
	Chain      sequence.ChainID
	TxHash     common.Hash
	Reason     string
	ReturnData []byte
	Timeout    bool
}

// stored returns none for nil, and otherwise one.
func (f *Failure) stored() []storedFailure {
	if f == nil {
		return nil
	}
	return []storedFailure{{uint64(f.Item + 1), f.Chain, f.TxHash, f.Reason, f.ReturnData, f.Timeout}}
}

func (f *storedFailure) failure() *Failure {
	return &Failure{Item: int(f.Item) - 1, Chain: f.Chain, TxHash: f.TxHash, Reason: f.Reason, ReturnData: f.ReturnData, Timeout: f.Timeout}
}

// Snapshot encodes what must outlive a restart: the bundles, and which blocks are settled.
func (p *Pool) Snapshot() []byte { return p.LazySnapshot()() }

// LazySnapshot leaves the encoding, which is nearly all of a snapshot's cost, to the function that it returns.
func (p *Pool) LazySnapshot() (encode func() []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pageIn(p.archive.unreadable...)
	c := p.copyStored()
	for _, pg := range p.archive.pages {
		records, err := pg.read(pg.stubs...)
		p.logUnreadable(err)
		for _, r := range records {
			if r.state == Safe {
				r.endedAt = cmp.Or(pg.safeAt, p.slot)
			}
			c.records = append(c.records, *r)
		}
	}
	return c.encode
}

// storedCopy is a copy of what a snapshot holds, so that nobody waits for its encoding.
type storedCopy struct {
	slot      sequence.Slot
	arrivals  uint64
	settled   []settledRecord
	records   []record
	withdrawn map[common.Hash]sequence.Slot
	tally     *tally
}

// copyHead copies all but the bundles.
func (p *Pool) copyHead() *storedCopy {
	c := &storedCopy{slot: p.slot, arrivals: p.arrivals, withdrawn: map[common.Hash]sequence.Slot{}, tally: p.tally.stored(0)}
	for chain, n := range p.settled {
		c.settled = append(c.settled, settledRecord{chain, n})
	}
	return c
}

// copyStored copies records, but not what they point to: that is never changed in place.
func (p *Pool) copyStored() *storedCopy {
	c := p.copyHead()
	c.records = make([]record, 0, len(p.active)+len(p.finished.byHash)+len(p.endedRepeats.byHash))
	maps.Copy(c.withdrawn, p.withdrawn)
	for _, known := range []map[common.Hash]*record{p.active, p.finished.byHash, p.endedRepeats.byHash} {
		for _, r := range known {
			c.records = append(c.records, *r)
		}
	}
	return c
}

func (c *storedCopy) byHash() map[common.Hash]*record {
	out := make(map[common.Hash]*record, len(c.records))
	for i := range c.records {
		out[c.records[i].entry.Hash] = &c.records[i]
	}
	return out
}

func (c *storedCopy) encode() []byte {
	s := snapshot{Slot: c.slot, Arrivals: c.arrivals, Settled: c.settled, Withdrawn: withdrawnRecords(c.withdrawn), Tally: c.tally}
	for i := range c.records {
		s.Bundles = append(s.Bundles, c.records[i].stored())
	}
	return slices.Concat(magic5, s.frame())
}

func withdrawnRecords(withdrawn map[common.Hash]sequence.Slot) (out []withdrawnRecord) {
	for hash, expiry := range withdrawn {
		out = append(out, withdrawnRecord{hash, expiry})
	}
	return out
}

// frame sorts the lists first: they come from maps.
func (s *snapshot) frame() []byte {
	slices.SortFunc(s.Withdrawn, func(a, b withdrawnRecord) int { return a.Hash.Cmp(b.Hash) })
	slices.SortFunc(s.Settled, func(a, b settledRecord) int { return cmp.Compare(a.Chain, b.Chain) })
	slices.SortFunc(s.Bundles, func(a, b storedRecord) int { return cmp.Compare(a.Arrival, b.Arrival) })
	return frameKey(nil).frame(s)
}

func (r *record) stored() storedRecord {
	t := r.storedState()
	t.Bundle = r.entry.Bundle.Encode()
	return t
}

// storedState is a stored record without its bundle.
func (r *record) storedState() storedRecord {
	t := storedRecord{
		Arrival: r.entry.Arrival, State: string(r.state), Attempts: r.attempts,
		Undone: r.undone, Slot: r.slot, EndedAt: r.endedAt, PutOff: r.putOff, Timeouts: r.timeouts, FormerRelays: r.formerRelays,
		ReplacedOn: r.replacedOn, UndoneAt: r.undoneAt, Repeated: r.repeated, Failure: r.failure.stored(), Standing: r.standing, Since: r.since,
	}
	if r.replacedBy != (common.Hash{}) {
		t.ReplacedBy = r.replacedBy[:]
	}
	for _, it := range r.items {
		t.Items = append(t.Items, storedItem{uint64(it.Item), it.Chain, it.TxHash, it.BlockNumber, it.Status, it.GasUsed, it.RevertReason})
	}
	return t
}

// parse reads a snapshot with the changes to it. cut: the end of the last change is missing.
// It was not synced, so nobody relies on it.
func parse(data []byte) (_ *snapshot, cut bool, err error) {
	s := new(snapshot)
	if body, ok := bytes.CutPrefix(data, magic2); ok {
		if len(body) < checksumSize || !bytes.Equal(body[:checksumSize], crypto.Keccak256(body[checksumSize:])) {
			return nil, false, errors.New("its checksum is wrong")
		}
		return s, false, rlp.DecodeBytes(body[checksumSize:], s)
	}
	var rest []byte
	ok := false
	for _, magic := range [][]byte{magic5, magic4, magic3} {
		if rest, ok = bytes.CutPrefix(data, magic); ok {
			break
		}
	}
	if !ok {
		return nil, false, fmt.Errorf("it does not begin with %q", magic5)
	}
	body, changes, sum, ok := frameKey(nil).cut(rest)
	if !ok {
		return nil, false, errors.New("its checksum is wrong, or its end is missing")
	}
	if err := rlp.DecodeBytes(body, s); err != nil || len(changes) == 0 {
		return s, false, err
	}
	cut, err = s.applyAll(changes, sum)
	return s, cut, err
}

// applyAll applies the changes that follow the snapshot in its file.
func (s *snapshot) applyAll(data []byte, key frameKey) (cut bool, err error) {
	bundles, withdrawn := map[uint64]storedRecord{}, map[common.Hash]sequence.Slot{}
	for i, b := range s.Bundles {
		if _, twice := bundles[b.Arrival]; twice {
			return false, fmt.Errorf("bundle %d is there twice", i)
		}
		bundles[b.Arrival] = b
	}
	for _, w := range s.Withdrawn {
		withdrawn[w.Hash] = w.Expiry
	}
	for n := 1; len(data) > 0; n++ {
		body, rest, _, ok := key.cut(data)
		if !ok {
			if !key.torn(data) {
				return false, fmt.Errorf("change %d: its checksum is wrong, and there are others after it", n)
			}
			cut = true
			break
		}
		data = rest
		var c change
		if err := rlp.DecodeBytes(body, &c); err != nil {
			return false, fmt.Errorf("change %d: %w", n, err)
		}
		s.Slot, s.Arrivals, s.Settled = c.Slot, c.Arrivals, c.Settled
		if c.Tally != nil && s.Tally != nil {
			c.Tally.Lists = append(s.Tally.Lists, c.Tally.Lists...)
		}
		s.Tally = c.Tally
		for _, b := range c.Bundles {
			if len(b.Bundle) == 0 {
				b.Bundle = bundles[b.Arrival].Bundle
			}
			bundles[b.Arrival] = b
		}
		for _, arrival := range c.Removed {
			delete(bundles, arrival)
		}
		for _, w := range c.Withdrawn {
			withdrawn[w.Hash] = w.Expiry
		}
		for _, hash := range c.NotWithdrawn {
			delete(withdrawn, hash)
		}
	}
	s.Bundles = slices.SortedFunc(maps.Values(bundles), func(a, b storedRecord) int { return cmp.Compare(a.Arrival, b.Arrival) })
	s.Withdrawn = withdrawnRecords(withdrawn)
	return cut, nil
}

// Restore replaces what the pool holds by a snapshot, and leaves it as it is on error.
// Limits are not applied to it. Call Advance afterwards: it ends what expired meanwhile.
// Error: ErrDamaged.
func (p *Pool) Restore(data []byte) error { return p.restoreFrom(context.Background(), data) }

func (p *Pool) restoreFrom(ctx context.Context, data []byte) error {
	s, cut, err := parse(data)
	if err == nil {
		err = p.restore(ctx, s)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if cut {
		p.log.Warn("Last change of the bundle pool was not stored to its end and is left out", "bundles", len(s.Bundles))
	}
	return nil
}

// restore takes the lock after all records were checked.
func (p *Pool) restore(ctx context.Context, s *snapshot) error {
	decoded, err := p.decodeRecords(ctx, s.Bundles)
	if err != nil {
		return err
	}
	records := make([]*record, 0, len(decoded))
	hashes, arrivals := map[common.Hash]bool{}, map[uint64]bool{}
	for i, r := range decoded {
		if r == nil {
			continue
		}
		if hashes[r.entry.Hash] || arrivals[r.entry.Arrival] {
			return fmt.Errorf("bundle %d is there twice", i)
		}
		hashes[r.entry.Hash], arrivals[r.entry.Arrival] = true, true
		records = append(records, r)
	}
	// The oldest endings are forgotten first.
	slices.SortStableFunc(records, func(a, b *record) int { return cmp.Compare(a.endedAt, b.endedAt) })

	p.mu.Lock()
	defer p.mu.Unlock()
	p.version++
	p.contents = newContents()
	p.slot, p.arrivals = s.Slot, s.Arrivals
	p.tally = s.Tally.restored(p.cfg.Set)
	p.loaded = p.tally.Highest
	for _, c := range s.Settled {
		p.settled[c.Chain] = c.Number
	}
	for _, r := range records {
		if len(r.repeated) == 0 { // an older version may have stored it, which did not note them
			r.repeated = p.repeatedItems(r.entry, nil, false)
		}
		if p.tally.Height == 0 { // the heights were another set's
			r.since = 0
		}
		p.remember(r.entry)
		endedAt := r.endedAt
		p.enter(r, r.state)
		r.endedAt = endedAt
	}
	clear(p.withdrawn) // those that have expired were forgotten
	for _, w := range s.Withdrawn {
		p.withdrawn[w.Hash] = w.Expiry
	}
	return nil
}

// decodeChunk is how many records are decoded between two reports of progress.
const decodeChunk = 256

// decodeRecords is decodeRecord for all of a file.
func (p *Pool) decodeRecords(ctx context.Context, stored []storedRecord) (records []*record, _ error) {
	type result struct {
		record *record
		err    error
	}
	decode := func(t storedRecord) result {
		r, err := p.decodeRecord(&t)
		return result{r, err}
	}
	step := longtask.Begin(ctx, p.log, "Reading stored bundles")
	for some := range slices.Chunk(stored, decodeChunk) {
		if err := step(len(records), len(stored)); err != nil {
			return nil, err
		}
		for _, res := range mapOnAllCores(some, decode) {
			if res.err != nil {
				return nil, fmt.Errorf("bundle %d: %w", len(records), res.err)
			}
			records = append(records, res.record)
		}
	}
	return records, nil
}

// decodeRecord needs no lock. The record is nil for a bundle on a chain that is no longer in the set.
func (p *Pool) decodeRecord(t *storedRecord) (*record, error) {
	b, err := sequence.DecodeBundle(t.Bundle)
	if err != nil {
		return nil, err
	}
	depth := withoutSenders
	if State(t.State) == Pending {
		depth = withoutLimits
	}
	e, err := p.admission.decode(b, len(t.Bundle), depth)
	if errors.Is(err, ErrUnknownChain) {
		p.log.Warn("Dropping a stored bundle", "bundle", b.Hash(), "state", t.State, "reason", err)
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return t.record(e)
}

// record decodes all but the bundle, whose entry it is given.
func (t *storedRecord) record(e *Entry) (*record, error) {
	b := e.Bundle
	e.Arrival = t.Arrival
	r := &record{
		entry: e, state: State(t.State), attempts: t.Attempts, undone: t.Undone,
		slot: t.Slot, endedAt: t.EndedAt, putOff: t.PutOff, timeouts: t.Timeouts, formerRelays: t.FormerRelays,
		replacedOn: t.ReplacedOn, undoneAt: t.UndoneAt, repeated: t.Repeated, replacedBy: common.BytesToHash(t.ReplacedBy),
		standing: t.Standing, since: t.Since,
	}
	for _, it := range t.Items {
		if it.Item >= uint64(len(b.Items)) {
			return nil, fmt.Errorf("result of item %d, it has %d", it.Item, len(b.Items))
		}
		r.items = append(r.items, ItemResult{
			Item: int(it.Item), Chain: it.Chain, TxHash: it.TxHash, BlockNumber: it.BlockNumber,
			Status: it.Status, GasUsed: it.GasUsed, RevertReason: it.RevertReason,
		})
	}
	for _, f := range t.Failure {
		r.failure = f.failure()
	}
	hasEnding := r.state == Expired || endingKinds[r.state] != 0
	if r.standing > agreed || r.standing != unshared && !hasEnding {
		return nil, fmt.Errorf("unexpected standing %d in state %q", r.standing, t.State)
	}
	switch r.state {
	case Executed, Safe:
		return r, checkExecuted(e, &BundleResult{Slot: r.slot, Items: r.items})
	case Pending, Undone, Failed, Expired, Cancelled, Replaced:
		return r, nil
	}
	return nil, fmt.Errorf("unexpected state %q", t.State)
}
