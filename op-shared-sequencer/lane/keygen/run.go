// Package keygen makes a threshold key without anybody having it, and shares it anew. The protocol is Pedersen's, as
// drand runs it (github.com/drand/kyber/share/dkg). Dealers also prove that they know their secrets.
// Agreed subblocks are the broadcast channel that it needs. The package does no I/O.
//
// A Run is what has been agreed on of one attempt, and is the same everywhere. An Operator works out from it what to say
// next. Its secrets follow from its encryption key, or else its operator key, and the run, and its parts of the key come back in
// its last message, encrypted for itself. So it stores nothing, and goes on after a restart or from another operator's snapshot.
package keygen

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// Phase is a step of a run. In each, a member says one thing about each of its parts. Who misses one sits the run out.
type Phase uint8

const (
	Join     Phase = iota // a key to which others encrypt their deals, with a proof that the member has it
	Deal                  // commitments to a polynomial, and its value for every other part, encrypted
	Complain              // the dealers whose deals are missing or wrong
	Justify               // the values that were complained about, in clear. Left out if there are none
	Confirm               // the key that has come out
	// Ask is said between runs, by a member that has missed the last one: it asks for the key to be shared anew.
	Ask
)

func (p Phase) String() string {
	return [...]string{"join", "deal", "complain", "justify", "confirm", "ask", "unknown"}[min(p, Ask+1)]
}

// Run is an attempt to make a key. It is never changed.
type Run struct {
	Committee
	ID common.Hash // no other run has it
	// Before is the key that is shared anew, nil if a new one is made.
	Before *Key `rlp:"nil"`
	Phase  Phase
	Age    uint64    // heights since the phase began
	Said   []Message // in the agreed order
}

// Key is the result of a run.
type Key struct {
	Committee
	ID          common.Hash // of the run
	Commitments []byte      // for threshold.ParseKey
	Holders     []Holder    // the members that have their parts
}

// Holder is a member with its parts of a key, which only it can read.
type Holder struct {
	Member uint8
	Parts  [][]byte
}

// holder returns the member at a place, nil if it does not have its parts.
func (k *Key) holder(member int) *Holder {
	if i := slices.IndexFunc(k.Holders, func(h Holder) bool { return int(h.Member) == member }); i >= 0 {
		return &k.Holders[i]
	}
	return nil
}

// Expects says whether a member may say something now that the key is made.
func (k *Key) Expects(member int, p Phase) bool {
	return p == Ask && len(k.partsOf(member)) > 0 && k.holder(member) == nil
}

// in returns the messages of a phase.
func (r *Run) in(p Phase) []Message {
	return slices.DeleteFunc(slices.Clone(r.Said), func(m Message) bool { return m.Phase != p })
}

func (r *Run) has(member int, p Phase) bool {
	return slices.ContainsFunc(r.Said, func(m Message) bool { return int(m.From) == member && m.Phase == p })
}

// Expects says whether the run waits for a message of a member.
func (r *Run) Expects(member int, p Phase) bool {
	return member >= 0 && p == r.Phase && !r.has(member, p) && (p == Join || r.has(member, min(p-1, Complain)))
}

// patience is how many heights a phase waits for everybody: enough for leaders who leave messages out to be followed by one
// who does not.
func (r *Run) patience() uint64 { return uint64(len(r.Members))/2 + 4 }

// After returns the run after a height with messages that it expected. If it is over there is no next one, and a key
// unless it has failed.
func (r *Run) After(said []Message) (next *Run, key *Key) {
	next = new(*r)
	next.Said, next.Age = slices.Concat(r.Said, said), r.Age+1
	waits := false
	for i := range r.Members {
		waits = waits || next.Expects(i, r.Phase)
	}
	now := next.in(r.Phase)
	switch {
	case waits && next.Age < r.patience():
		return next, nil
	case !r.quorum(now):
		return nil, nil
	case r.Phase == Confirm:
		return nil, r.confirmed(now)
	case r.Phase == Complain && !slices.ContainsFunc(now, func(m Message) bool { return len(slices.Concat(m.Parts...)) > 0 }):
		next.Phase = Confirm
	default:
		next.Phase++
	}
	next.Age = 0
	return next, nil
}

// confirmed returns the key that more than two thirds of the power have confirmed, nil if there is none. Members
// without parts have no result of their own, and go with the others. Those still have the threshold.
func (r *Run) confirmed(all []Message) *Key {
	for _, one := range all {
		same := slices.DeleteFunc(slices.Clone(all), func(m Message) bool { return len(m.Parts) > 0 && !bytes.Equal(m.Key, one.Key) })
		if k, err := threshold.ParseKey(one.Key); err != nil || uint64(k.Threshold()) != r.Threshold || !r.quorum(same) {
			continue
		}
		key := &Key{Committee: r.Committee, ID: r.ID, Commitments: one.Key}
		for _, m := range same {
			key.Holders = append(key.Holders, Holder{m.From, m.Parts})
		}
		return key
	}
	return nil
}

// Check says whether a key that was stored is well formed.
func (k *Key) Check() error {
	if slices.ContainsFunc(k.Holders, func(h Holder) bool { return !k.fits(h.Member, h.Parts) }) {
		return errors.New("the holders of a key are not its members")
	}
	if _, err := threshold.ParseKey(k.Commitments); err != nil {
		return err
	}
	return k.check()
}

// Check says whether a run that was stored is well formed.
func (r *Run) Check() error {
	if slices.ContainsFunc(r.Said, func(m Message) bool { return !r.fits(m.From, m.Parts) }) {
		return errors.New("the messages about a key are not of its members")
	}
	if r.Before != nil {
		if err := r.Before.Check(); err != nil {
			return err
		}
	}
	return r.check()
}
