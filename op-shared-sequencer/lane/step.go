package lane

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// ErrRefused wraps every reason why a subblock breaks the rules of the lane.
var ErrRefused = errors.New("against the order of encrypted bundles")

// Step is what a subblock does to the lane.
type Step struct {
	*State              // after it
	Due    []*Decrypted // the bundles that its verdicts are about
	Events []Event
	Made   *Key  // a key that is new, or shared anew
	NoKey  error // why none could be made

	sub     *sequence.Subblock
	reader  *Reader
	claimed *claims // nil until beyondCredit needs it
}

// Event is something that happened to an envelope.
type Event struct {
	Entry
	Kind   EventKind
	Reason string // with Rubbish
	// With Opened: what has opened it.
	Shares []threshold.Share
	Under  *Key
}

// EventKind is one of the constants below.
type EventKind string

const (
	Listed   EventKind = "listed"
	Opened   EventKind = "opened"
	Ran      EventKind = "ran"
	Failed   EventKind = "failed"
	Declined EventKind = "declined"
	Rubbish  EventKind = "rubbish" // it does not open, or has no valid bundle
	Expired  EventKind = "expired"
)

// Ends says whether nothing more happens to the envelope, unless its slot is given up.
func (k EventKind) Ends() bool { return k != Listed && k != Opened }

// Next applies the next subblock to a state. members are the operators at its height; none: the same as before. It
// checks everything but whether the verdicts are true. Error: ErrRefused.
func (s *State) Next(r *Reader, set common.Hash, members []keygen.Member, sub *sequence.Subblock) (*Step, error) {
	if s == nil && sub.Lane == nil {
		return &Step{}, nil
	}
	st := cmp.Or(s, &State{Set: set, Now: sub.Slot, Pace: 1}).begin(r, sub)
	if err := st.apply(cmp.Or(sub.Lane, &sequence.Lane{}), members); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return st, nil
}

func (st *Step) apply(l *sequence.Lane, members []keygen.Member) error {
	if err := st.open(l.Opened); err != nil {
		return err
	}
	if err := st.settle(l.Verdicts); err != nil {
		return err
	}
	for i, data := range l.Listed {
		e, err := envelope.Decode(data)
		if err == nil {
			err = st.list(e.ID(), e, nil)
		}
		if err != nil {
			return fmt.Errorf("envelope %d cannot be listed: %w", i, err)
		}
	}
	if st.sub.Last() {
		st.seal()
	}
	return st.makeKeys(l.Keygen, members)
}

// seal ends the settled entries. Their senders earn or pay only now: if the slot is given up, they are tried again.
func (st *Step) seal() {
	for i := range st.Queue {
		switch e := &st.Queue[i]; {
		case !e.settled || !st.credited():
		case e.verdict.Kind == sequence.Ran:
			st.earn(e.Envelope.Sender, e.verdict.Paid)
		default:
			st.charge(e.Envelope)
		}
	}
	st.Queue = slices.DeleteFunc(st.Queue, func(e Entry) bool { return e.settled })
	st.listed = nil
}

// begin does what follows from a subblock's position alone.
func (s *State) begin(r *Reader, sub *sequence.Subblock) *Step {
	st := &Step{State: new(*s), sub: sub, reader: r}
	st.Height++
	if sub.Slot > s.Now {
		st.Now, st.Pace = sub.Slot, sub.Slot-s.Now
		st.age()
		st.forget()
	}
	st.Keys, st.Debts, st.Queue, st.listed = slices.Clone(s.Keys), slices.Clone(s.Debts), nil, slices.Clip(s.listed)
	if sub.Index == 0 {
		st.listed = nil
	}
	for _, e := range s.Queue {
		e.settled = e.settled && sub.Index > 0 // else its slot was given up
		if e.Height+1 == st.Height && e.Way.Shared == (sequence.Position{}) {
			e.Way.Shared = sub.Position()
		}
		if e.Until >= st.Now && e.Turns < maxTurns {
			st.Queue = append(st.Queue, e)
			continue
		}
		st.Events = append(st.Events, Event{Entry: e, Kind: Expired})
		st.expire(&e)
	}
	return st
}

// ripe says whether operators may have given shares of an entry that an earlier subblock has listed.
func (st *Step) ripe(e *Entry) bool { return st.holds() || e.Height+2 <= st.Height }

// open decrypts envelopes, and finds the bundles that are due.
func (st *Step) open(opened []sequence.Opened) error {
	queue := st.Queue[:0]
	for _, e := range st.Queue {
		var rubbish error
		sharesAreNext := len(opened) > 0 && opened[0].Envelope == e.ID
		if sharesAreNext && st.ripe(&e) && !e.open() {
			key, shares := st.keyOf(&e), opened[0].Shares
			e.Message, rubbish = st.reader.combine(&e, key, shares)
			if rubbish != nil && !errors.Is(rubbish, threshold.ErrNoMessage) {
				return fmt.Errorf("bundle %s is decrypted wrongly: %w", e.Envelope.Bundle, rubbish)
			}
			e.Way.Opened, opened = st.sub.Position(), opened[1:]
			st.Events = append(st.Events, Event{Entry: e, Kind: Opened, Shares: shares, Under: key})
		}
		if e.open() && !e.settled {
			var d *Decrypted
			if d, rubbish = st.reader.bundle(&e); rubbish == nil && d.Bundle.Terms.Version() > st.sub.Protocol() {
				rubbish = fmt.Errorf("its terms need protocol version %d", d.Bundle.Terms.Version())
			}
			if rubbish == nil && st.holds() {
				rubbish = d.CheckMarks(d.Sender)
			}
			if rubbish == nil {
				st.Due = append(st.Due, d)
			}
		}
		if rubbish != nil {
			st.Events = append(st.Events, Event{Entry: e, Kind: Rubbish, Reason: rubbish.Error()})
			if st.credited() {
				st.charge(e.Envelope)
			}
		} else {
			queue = append(queue, e)
		}
	}
	st.Queue = queue
	if len(opened) > 0 {
		return fmt.Errorf("envelope %s is opened out of its turn", opened[0].Envelope)
	}
	return nil
}

var endings = map[sequence.VerdictKind]EventKind{sequence.Ran: Ran, sequence.Failed: Failed, sequence.Declined: Declined}

// settle compares the verdicts with the steps.
func (st *Step) settle(verdicts []sequence.Verdict) error {
	if len(verdicts) != len(st.Due) {
		return fmt.Errorf("%d verdicts for %d decrypted bundles", len(verdicts), len(st.Due))
	}
	after := st.sub.Steps     // the entry's place
	held := map[uint64]bool{} // by the entries before it
	for i := range st.Queue {
		e := &st.Queue[i]
		if e.settled || !st.ripe(e) {
			continue
		}
		v := sequence.Verdict{Kind: sequence.NoBlocks} // one without shares waits in the same way
		if e.open() {
			v, verdicts = verdicts[0], verdicts[1:]
		}
		kind := v.Kind
		switch hash := e.Envelope.Bundle; {
		case st.holds() && (kind == sequence.NoRoom || kind == sequence.NoBlocks):
			if err := st.hold(e, v, after); err != nil {
				return err
			}
			for _, c := range e.Envelope.Chains {
				held[c] = true
			}
		case st.holds() && kind == sequence.Declined:
			return fmt.Errorf("bundle %s is declined: a leader that cannot run it leaves it waiting", hash)
		case slices.ContainsFunc(e.Envelope.Chains, func(c uint64) bool { return held[c] }):
			return fmt.Errorf("bundle %s is settled on a chain that an earlier one holds", hash)
		case kind == sequence.Ran:
			if len(after) == 0 || after[0].Bundle != hash || sequence.BundleOf(sequence.FirstBundle(after)).Hash() != hash {
				return fmt.Errorf("something else is in the place of bundle %s, at step %d", hash, len(st.sub.Steps)-len(after))
			}
			after = after[len(sequence.FirstBundle(after)):]
		case kind == sequence.NoRoom:
			if e.touchedBy(after) {
				return fmt.Errorf("bundle %s waits for room, and something runs before it", hash)
			}
		case kind == sequence.NoBlocks:
			e.Way.Overtaken = e.Way.Overtaken || e.touchedBy(after)
		case kind != sequence.Failed && kind != sequence.Declined:
			return fmt.Errorf("bundle %s has the unknown verdict %d", hash, uint8(kind))
		}
		earnsCredit := kind == sequence.Ran && st.credited()
		if v.Paid > 0 && (!earnsCredit || v.Paid > e.Envelope.Gas) {
			return fmt.Errorf("the sender of bundle %s cannot have paid for %d gas", e.Envelope.Bundle, v.Paid)
		}
		if kind == sequence.Failed {
			st.heldInVain(e)
		}
		if ending, ok := endings[kind]; ok {
			e.settled = true
			e.verdict = sequence.Verdict{Kind: kind, Paid: v.Paid}
			st.Events = append(st.Events, Event{Entry: *e, Kind: ending})
		}
	}
	st.owe(held)
	return nil
}

// list gives an envelope the next place. After an error nothing has changed. A leader has a last word on a hold.
func (st *Step) list(id common.Hash, e *envelope.Envelope, wanted func(*Entry) bool) error {
	listed := listing{e, st.beyondCredit(e) == 0}
	if err := st.hasRoom(listed); err != nil {
		return err
	}
	switch {
	case sequence.Slot(e.Expiry) < st.earliest():
		return errors.New("it expires before it can run")
	case st.has(id):
		return errors.New("it has a place already")
	case st.holds():
		if err := st.mayHold(id, e); err != nil {
			return err
		}
	case !st.hasBlocks(e):
		return errors.New("one of its chains has no block in the slot")
	}
	key, err := st.keyFor(e)
	if err != nil {
		return err
	}
	if wanted != nil && !wanted(&Entry{ID: id, Envelope: e, Until: st.holdUntil(e)}) {
		return errors.New("its chains have no blocks for it next, or no room")
	}
	if err := st.reader.check(id, e, key); err != nil {
		return err
	}
	entry := Entry{
		ID: id, Envelope: e, Key: key.ID, Height: st.Height, Until: min(sequence.Slot(e.Expiry), st.Now+MaxWait),
		Way: bundlepool.Encrypted{Epoch: e.Epoch, Listed: st.sub.Position()},
	}
	if st.holds() {
		st.beginHold(&entry)
	}
	st.Queue, st.listed = append(st.Queue, entry), append(st.listed, listed)
	st.claimed.add(st.State, e)
	st.Events = append(st.Events, Event{Entry: entry, Kind: Listed})
	return nil
}
