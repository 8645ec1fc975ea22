package lane

import (
	"cmp"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ending is what became of an envelope.
type ending struct {
	kind    EventKind
	at      sequence.Slot
	expiry  sequence.Slot
	way     bundlepool.Encrypted
	failure *bundlepool.Failure
	// displaced: it has lost its place among the waiting ones here, to another or by a restart. Until its expiry another leader may list it.
	displaced bool
}

// record notes what has happened to an envelope. why is nil unless this operator has seen its bundle fail.
func (l *Lane) record(e Event, why *bundlepool.Failure) {
	if l.cfg.Count != nil {
		l.cfg.Count(e.Kind)
	}
	if e.Kind != Opened && e.Kind != Ran { // a verdict follows the one, and the pool reports the other
		l.changed(e.Envelope.Bundle)
	}
	if !e.Kind.Ends() {
		return
	}
	// A leader can list an envelope again. That is not its sender's fault.
	if again, _ := l.done.ContainsOrAdd(e.ID, struct{}{}); !again && e.Kind != Expired && e.Kind != Declined {
		l.judge(e.Envelope.Sender, e.Kind == Ran)
	}
	// Anybody can put a bundle's hash on an envelope.
	if was, ok := l.endings.Peek(e.Envelope.Bundle); ok && was.kind == Ran && e.Kind != Ran {
		return
	}
	why = cmp.Or(why.Shortened(), &bundlepool.Failure{Item: -1, Reason: e.explain()})
	l.ended(Note{Bundle: e.Envelope.Bundle, Expiry: sequence.Slot(e.Envelope.Expiry), Way: e.Way, Kind: e.Kind, At: l.state.Now, Failure: why})
}

// displaced notes that a waiting envelope has made way for a better one. Its sender may send it again.
func (l *Lane) displaced(e Entry) {
	why := &bundlepool.Failure{Item: -1, Reason: "too many envelopes waited, and those with credit or less gas went first"}
	l.endings.ContainsOrAdd(e.Envelope.Bundle, ending{kind: Expired, expiry: sequence.Slot(e.Envelope.Expiry), way: e.Way, failure: why, displaced: true})
}

func (e *Event) explain() string {
	switch {
	case e.Kind == Rubbish:
		return "its envelope has no valid bundle: " + e.Reason
	case e.Kind == Failed:
		return "it failed at its place, in a subblock that this operator has not checked: another operator has the reason"
	case e.Kind == Declined:
		return "the operators could not run it at its place"
	case e.Kind == Ran:
		return ""
	case e.Height == 0:
		return "it got no place before its last slot, or before its key ended"
	case !e.open():
		return "it was not decrypted in time: that takes enough operators' shares"
	}
	if e.Turns > 0 {
		return "it was decrypted, and no leader could run it in time"
	}
	return "it was decrypted, and its chains had no blocks for it in time"
}

func (l *Lane) changed(bundle common.Hash) {
	if l.cfg.Watcher != nil {
		l.cfg.Watcher.BundleChanged(bundle)
	}
}

func inBlocks(s bundlepool.State) bool { return s == bundlepool.Executed || s == bundlepool.Safe }

// Status is the status of any bundle: the pool's, with what the lane knows of it. Error: bundlepool.ErrUnknownBundle.
func (l *Lane) Status(bundle common.Hash) (bundlepool.Status, error) {
	st, err := l.cfg.Bundles.Status(bundle)
	own, ok := l.status(bundle)
	poolHasTakenOver := inBlocks(st.State) || st.State == bundlepool.Pending || st.Undone > 0
	switch {
	case !ok:
		return st, err
	case err == nil && (poolHasTakenOver || own.State == ""):
		// After a reorg it runs again as any other bundle.
		own.Encrypted.Overtaken = own.Encrypted.Overtaken || st.Undone > 0
		st.Encrypted = own.Encrypted
		return st, nil
	case own.State == "":
		return st, err
	}
	return own, nil
}

// status has no state for a bundle that is the pool's by now.
func (l *Lane) status(bundle common.Hash) (bundlepool.Status, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	st := bundlepool.Status{Hash: bundle}
	if l.state == nil {
		return st, false
	}
	end, ended := l.endings.Peek(bundle)
	for _, entries := range [][]Entry{l.state.Queue, l.waiting} {
		for i := range entries {
			if e := &entries[i]; e.Envelope.Bundle == bundle && !e.settled && end.kind != Ran {
				st.State, st.Expiry, st.Encrypted = bundlepool.Pending, sequence.Slot(e.Envelope.Expiry), new(e.Way)
				return st, true
			}
		}
	}
	st.Expiry, st.Encrypted = end.expiry, &end.way
	switch {
	case end.displaced && l.state.Now <= end.expiry:
		st.State = bundlepool.Pending
	case end.kind == Expired:
		st.State, st.Failure = bundlepool.Expired, end.failure
	case end.kind != Ran:
		st.State, st.Failure, st.Attempts = bundlepool.Failed, end.failure, 1
	case l.state.Now <= end.at+MaxWait: // the pool learns of it a moment after the lane
		st.State = bundlepool.Pending
	}
	// Until its expiry, a leader that has the envelope may list it, also for a second time.
	st.Final = end.kind != Ran && l.params.Agreed() && l.state.Now > end.expiry
	return st, ended
}
