package forecast

import (
	"slices"
	"sync"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// leastPause is the least time between two parts, however many chains are filled.
const leastPause = 10 * time.Millisecond

// LongestStream is for how long a leader can tell small parts, before it has no fragment left.
const LongestStream = maxFragments * leastPause

// Teller is the leader's end of one stream. It sends nothing until Send is called, so a light subblock costs no message.
// Safe for concurrent use.
type Teller struct {
	header Header
	now    func() time.Time
	send   func(Fragment)

	mu     sync.Mutex
	next   Fragment // without its data
	steps  []sequence.Step
	told   int // of the steps
	bytes  int
	sentAt time.Time // zero before the first part
}

// NewTeller begins the stream of a subblock that has its openings. It returns nil for one that cannot be forecast.
func NewTeller(sub *sequence.Subblock, now func() time.Time, send func(Fragment)) *Teller {
	if send == nil || runsEnvelopes(sub) {
		return nil
	}
	return &Teller{header: headerOf(sub), now: now, send: send, next: Fragment{Parent: sub.Parent}}
}

// Add notes steps that have run. All steps of a bundle come in one call.
func (t *Teller) Add(steps ...sequence.Step) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, st := range steps {
		if len(st.Transactions) > 0 {
			t.steps = append(t.steps, st)
		}
	}
}

// Send tells the new steps, unless some were told a moment ago.
func (t *Teller) Send() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.told == len(t.steps) || t.now().Sub(t.sentAt) < leastPause {
		return
	}
	t.write(part{Steps: t.steps[t.told:]})
	t.told = len(t.steps)
}

// Begun says whether anything was sent.
func (t *Teller) Begun() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.sentAt.IsZero()
}

// End tells the rest of the subblock's final steps. It returns false if voters cannot have them all: the leader has taken
// back something that it had told, or the stream is too long.
func (t *Teller) End(steps []sequence.Step, end End) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	more, continues := after(t.steps[:t.told], steps)
	return continues && t.write(part{Steps: more, End: &end})
}

func (t *Teller) write(p part) (sent bool) {
	data := encode(p)
	if t.sentAt.IsZero() {
		t.next.Began = uint64(t.now().UnixMilli())
		data = append(encode(t.header), data...)
	}
	t.sentAt = t.now()
	t.bytes += len(data)
	for piece := range slices.Chunk(data, MaxFragmentBytes) {
		if t.bytes > MaxBytes || t.next.Index >= maxFragments {
			return false
		}
		fragment := t.next
		fragment.Data = piece
		t.send(fragment)
		t.next.Index++
	}
	return true
}
