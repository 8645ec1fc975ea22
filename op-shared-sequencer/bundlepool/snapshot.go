package bundlepool

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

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
	Public       []uint64 `rlp:"optional"` // ascending; v0.1.6 neither reads nor writes it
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
		ReplacedOn: r.replacedOn, UndoneAt: r.undoneAt, Repeated: r.repeated, Public: r.public, Failure: r.failure.stored(),
		Standing: r.standing, Since: r.since,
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

// record decodes all but the bundle, whose entry it is given.
func (t *storedRecord) record(e *Entry) (*record, error) {
	b := e.Bundle
	e.Arrival = t.Arrival
	r := &record{
		entry: e, state: State(t.State), attempts: t.Attempts, undone: t.Undone,
		slot: t.Slot, endedAt: t.EndedAt, putOff: t.PutOff, timeouts: t.Timeouts, formerRelays: t.FormerRelays,
		replacedOn: t.ReplacedOn, undoneAt: t.UndoneAt, repeated: t.Repeated, replacedBy: common.BytesToHash(t.ReplacedBy),
		public: t.Public, standing: t.Standing, since: t.Since,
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
