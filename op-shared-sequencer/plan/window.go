package plan

import (
	"sync/atomic"
	"time"
)

// FillWindow is how long before the cut this operator's fills begin: late, so that what users send is in
// the next block, but early enough for what there is. A fill that begins too late leaves a block with room
// while transactions wait and processors rest. The window follows from what was agreed on: a slot that takes
// longer than the others wait for has not been worth the time.
//
// Deprecated: the sequencer does not use it. It sizes fills by what whole slots have cost.
type FillWindow struct {
	least  time.Duration // the configured fill lead, without the seal lead
	length atomic.Int64
	early  atomic.Int64

	seal, lastSeal atomic.Int64 // a moving average, and its newest value
}

// NewFillWindow makes a window that is never shorter than least.
func NewFillWindow(least time.Duration) *FillWindow {
	w := &FillWindow{least: least}
	w.length.Store(int64(least))
	return w
}

// Length is how long before the cut the next fill begins.
func (w *FillWindow) Length() time.Duration { return time.Duration(w.length.Load()) }

// Rest is what a fill leaves, of the time until the cut, for relays and late bundles. It does not grow with
// the window: a fill that has to wait for its pool would have less time in a longer one.
func (w *FillWindow) Rest() time.Duration { return w.least / 3 }

// Filled notes how long a fill took of a subblock that was agreed on. The next one gets a third more, in a
// window of at most most. The window becomes shorter slowly, as one block with little in it does not mean that
// the next one has little too.
func (w *FillWindow) Filled(took, most time.Duration) {
	want, have := max(min(took+took/3+w.Rest(), most), w.least), w.Length()
	if want < have {
		want = have - (have-want)/8
	}
	w.length.Store(int64(want))
}

// Early is how long before the window the next fill may begin.
func (w *FillWindow) Early() time.Duration { return time.Duration(w.early.Load()) }

// FilledAlone is Filled for an operator without voters, whose half of the time the fills may have too. They get all of it
// after one was cut short, and then what they need.
func (w *FillWindow) FilledAlone(took, most time.Duration, cutShort bool) {
	w.Filled(took, most)
	want := took + took/3 + w.Rest()
	if cutShort {
		want = 2 * most
	}
	if seal := w.Seal(); seal > 0 { // it grows with the fill, and both must fit
		want = min(want, time.Duration(float64(2*most)*float64(took)/float64(took+seal)))
	}
	w.early.Store(int64(max(min(want, 2*most)-min(w.Length(), most), w.Early()/2)))
}

// Sealed notes how long the leader took to seal a slot's blocks.
func (w *FillWindow) Sealed(took time.Duration) {
	w.seal.Store((w.seal.Load() + int64(took)) / 2)
	w.lastSeal.Store(int64(took))
}

// Seal is how long the next one may well take.
func (w *FillWindow) Seal() time.Duration {
	return time.Duration(max(w.seal.Load(), w.lastSeal.Load()))
}

// Ahead is how much earlier a slot's last subblock is built, because sealing takes longer than its lead. An unpatched client runs
// the whole block then. A leader that waited for the cut would rest first, and then seal in the time of the next fill.
func (w *FillWindow) Ahead(lead time.Duration) time.Duration {
	return max(0, time.Duration(w.seal.Load())-lead)
}

// Lost notes that what was filled was not agreed on. Perhaps it came too late: what follows a fill takes the
// longer the more there is.
func (w *FillWindow) Lost() {
	w.early.Store(0)
	w.length.Store(int64(w.least + (w.Length()-w.least)/2))
}
