// Package tape lets an engine's session run ahead of its caller.
//
// A session's answers depend only on the calls before them. So a Tape first records some calls with their answers. After
// Rewind it gives those answers to a caller who makes the same calls in the same order, and at the end of the recording it
// passes calls on. Any other call fails with ErrDiverged. The caller never gets an answer that a session without the head start
// would not have given, whatever was recorded.
package tape

import (
	"bytes"
	"context"
	"errors"
	"reflect"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// ErrDiverged says that a call is not the recorded one. The session has run something else, so only Rollback and Discard work.
var ErrDiverged = errors.New("the engine has run something else ahead")

// Tape is an engine.Session. One goroutine at a time may use it.
type Tape struct {
	session  engine.Session
	playing  bool
	unplayed []entry
	diverged bool
	// start is the savepoint before all other calls, if the recording begins with one.
	start  *engine.Savepoint
	erased bool // the session has been rolled back to start
}

// entry is a recorded call. Execute has one for each transaction, so that the caller may split a list in other places.
type entry struct {
	call   call
	answer any
	err    error
}

type call struct {
	method string
	tx     []byte
	args   any
}

func (c call) equal(other call) bool {
	return c.method == other.method && bytes.Equal(c.tx, other.tx) && reflect.DeepEqual(c.args, other.args)
}

// Record begins to record the calls to a session.
func Record(s engine.Session) *Tape { return &Tape{session: s} }

// Rewind ends the recording.
func (t *Tape) Rewind() { t.playing = true }

// Diverged says whether a call has failed with ErrDiverged.
func (t *Tape) Diverged() bool { return t.diverged }

// Session returns the one that was recorded.
func (t *Tape) Session() engine.Session { return t.session }

// Ahead says whether the session has had calls that the caller has not made.
func (t *Tape) Ahead() bool { return t.playing && len(t.unplayed) > 0 }

// Erase takes the session back to where the recording began.
func (t *Tape) Erase(ctx context.Context) error {
	if t.erased {
		return nil
	}
	if t.start == nil {
		return errors.New("the recording has no savepoint")
	}
	return t.Rollback(ctx, *t.start)
}

// answer plays a call, or makes and records it.
func answer[T any](t *Tape, c call, ask func() (T, error)) (T, error) {
	if t.Ahead() {
		return play[T](t, c)
	}
	value, err := ask()
	t.record(entry{c, value, err})
	return value, err
}

// perform is answer for a call without a result.
func (t *Tape) perform(c call, ask func() error) error {
	_, err := answer(t, c, func() (struct{}, error) { return struct{}{}, ask() })
	return err
}

func (t *Tape) record(e entry) {
	if !t.playing {
		t.unplayed = append(t.unplayed, e)
	}
}

func play[T any](t *Tape, c call) (none T, _ error) {
	next := t.unplayed[0]
	if t.diverged || !next.call.equal(c) {
		t.diverged = true
		return none, ErrDiverged
	}
	t.unplayed = t.unplayed[1:]
	return next.answer.(T), next.err
}
