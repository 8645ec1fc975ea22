package lane

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// turn is what this operator knows of the height that is being agreed on.
type turn struct {
	round int
	// exposed: a block of an earlier round may have had votes, and so shares may be out. Then a new block has nothing on the
	// chains of envelopes that are still closed: its leader may have read them.
	exposed bool
	starts  bool              // this operator has made a subblock that starts the lane
	plans   int               // how often this operator has begun a subblock
	planned sequence.Subblock // the slot and version of the last of them
	opened  int               // envelopes in it
}

// Round says in which round the next subblock is proposed or checked. empty says whether more than two thirds of the
// power gave their first vote in an earlier round for no block.
func (l *Lane) Round(round int, empty func(round int) bool) {
	exposed := false
	for r := 0; r < round && !exposed; r++ {
		exposed = !empty(r)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.turn.round, l.turn.exposed = round, exposed
}

// lenient says that as many rounds have failed as there are operators. From then on an operator refuses nothing by what
// only it knows: each leader may have signed its one subblock, and the height would never end.
func (l *Lane) lenient() bool { return l.turn.round >= len(l.members) || len(l.members) == 1 }

// switchedOff says that the set has agreed to list no envelopes. Those that have a place still run.
func (l *Lane) switchedOff() bool { return l.params.Agreed() && !l.params.Encrypted }

// maxPlans is how often a leader tries a height's decrypted bundles before it takes them for the cause of its failures.
const maxPlans = 2

// troubled says, from protocol version 3 on, that envelopes may be why this height takes long. A leader then neither runs
// nor lists any, which the others always accept. One lost round may be its leader's fault.
func (l *Lane) troubled() bool { return l.turn.plans > maxPlans || l.turn.round >= 2 }

// Work is what has to be done at the beginning of a subblock.
type Work struct {
	Due []*Decrypted
	// Closed are chains on which the leader runs nothing else.
	Closed []sequence.ChainID
	// Decline: the leader declines all that is due, or with Holds leaves it waiting; another operator lets it do so.
	Decline bool
	// TooSlow are envelopes that the leader leaves waiting, although it tries those before them.
	TooSlow []common.Hash
	// Holds: a bundle that waits closes its chains, and needs no attempt. That is so from protocol version 3 on.
	Holds bool
	// Listed are the holds that another leader's subblock begins.
	Listed []Entry
}

// Plan opens, in a leader's subblock, all that this operator can open. The subblock has its position and parent.
func (l *Lane) Plan(sub *sequence.Subblock) (Work, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil || l.last != sub.Parent { // see Idle
		return Work{}, nil
	}
	st := l.state.begin(l.reader, sub)
	opened := l.openable(st)
	if err := st.open(opened); err != nil {
		return Work{}, err
	}
	if len(opened)+len(st.Due) > 0 {
		sub.Lane = &sequence.Lane{Opened: opened}
	}
	l.turn.plans, l.turn.planned, l.turn.opened = l.turn.plans+1, sequence.Subblock{Slot: sub.Slot, Version: sub.Version}, len(opened)
	if st.holds() {
		return Work{Due: st.Due, Closed: st.held(func(e *Entry) bool { return !e.open() }), Decline: l.troubled(), TooSlow: l.tooSlow(st), Holds: true}, nil
	}
	return Work{Due: st.Due, Closed: l.closed(st), Decline: l.lenient() && l.turn.plans > maxPlans}, nil
}

// Postpone gives a subblock without steps the verdicts that leave all decrypted bundles waiting.
func (l *Lane) Postpone(sub *sequence.Subblock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		return
	}
	st := l.state.begin(l.reader, sub)
	_ = st.open(nil) // only opening can fail
	if len(st.Due) > 0 {
		sub.Lane = &sequence.Lane{Verdicts: slices.Repeat([]sequence.Verdict{{Kind: sequence.NoRoom}}, len(st.Due))}
	}
}

// closed returns the chains of the envelopes that a leader may have read and does not open, before protocol version 3.
func (l *Lane) closed(st *Step) []sequence.ChainID {
	return st.held(func(e *Entry) bool { return l.turn.exposed && !e.open() && e.Height < st.Height })
}

// Idle says whether a leader can begin the subblock after one that is not agreed on yet. If not, it needs the votes first.
func (l *Lane) Idle(candidate *sequence.Subblock) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		return candidate.Lane == nil
	}
	return candidate.Lane == nil && l.state.Run == nil && len(l.state.Queue)+len(l.waiting) == 0
}

// Outdated says whether the subblock that was planned last has to be made again, because of later shares or rounds.
func (l *Lane) Outdated() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.turn.plans == 0 {
		return false
	}
	st := l.state.begin(l.reader, &l.turn.planned)
	return !st.holds() && len(l.closed(st)) > 0 || len(l.openable(st)) > l.turn.opened
}

// Complete adds to a leader's subblock, when it has its results, the envelopes and messages that wait. Or it starts the lane.
func (l *Lane) Complete(sub *sequence.Subblock) { l.CompleteIf(sub, func(*Entry) bool { return true }) }

// CompleteIf is Complete, and lists only the envelopes that fit the chains' next blocks. fits must not call the lane.
func (l *Lane) CompleteIf(sub *sequence.Subblock, fits func(*Entry) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != sub.Parent {
		return
	}
	if l.state == nil {
		unanimous := l.unanimous > 1 && len(l.unwilling()) == 0 // by now the others have heard it too
		if l.enabled() && (l.params.Agreed() || unanimous) {
			sub.Lane, l.turn.starts = &sequence.Lane{}, true
		}
		return
	}
	st, section := l.state.begin(l.reader, sub), cmp.Or(sub.Lane, &sequence.Lane{})
	// The others list after they have opened, and rubbish changes what credit covers.
	if st.credited() && st.open(section.Opened) != nil {
		return
	}
	if st.holds() && st.settle(section.Verdicts) != nil {
		return
	}
	section.Listed = append(section.Listed, l.listWaiting(st, fits)...)
	var said []keygen.Message
	for _, member := range l.members {
		var data []byte
		if v := l.votes[member.Address]; v != nil {
			data = v.keygen
		} else if l.isSelf(member.Address) {
			data = l.ownMessage(l.state)
		}
		if told := l.told[member.Address]; told != nil && len(data) == 0 && st.Run != nil {
			data = told.keygen
		}
		if m, err := st.readMessage(data, said); err == nil {
			said, section.Keygen = append(said, m), append(section.Keygen, data)
		}
	}
	if len(section.Listed)+len(section.Keygen) > 0 {
		sub.Lane = section
	}
}

// Check checks another leader's subblock, but for whether its verdicts are true. Error: ErrRefused.
func (l *Lane) Check(sub *sequence.Subblock) (Work, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	st, err := l.state.Next(l.reader, l.cfg.Set, l.members, sub)
	listsEnvelopes := sub.Lane != nil && len(sub.Lane.Listed) > 0
	switch {
	case err != nil || st.State == nil:
		return Work{}, err
	case l.switchedOff() && (l.state == nil || listsEnvelopes):
		return Work{}, fmt.Errorf("%w: the parameter bundles.encrypted is false", ErrRefused)
	case l.state == nil && !l.acceptsStart():
		return Work{}, fmt.Errorf("%w: it starts them, and %v have not asked for that", ErrRefused, l.unwilling())
	case st.holds():
		first := slices.IndexFunc(st.Queue, func(e Entry) bool { return e.Height == st.Height })
		work := Work{Due: st.Due, Holds: true}
		if first >= 0 {
			work.Listed = st.Queue[first:]
		}
		for i := range work.Listed {
			if err := l.withinBudget(st, st.Queue[:first+i], work.Listed[i].Envelope); err != nil {
				return Work{}, fmt.Errorf("%w: %w", ErrRefused, err)
			}
		}
		return work, nil
	case l.lenient():
		return Work{Due: st.Due, Decline: true}, nil
	case !l.params.Agreed() && l.waste > wasteToRefuse && listsEnvelopes:
		return Work{}, fmt.Errorf("%w: it lists envelopes, while those before have wasted %v", ErrRefused, l.waste)
	}
	if left := l.openable(st); len(left) > 0 {
		return Work{}, fmt.Errorf("%w: envelope %s is left out, and the votes have enough shares of it", ErrRefused, left[0].Envelope)
	}
	closed := l.closed(st)
	for _, step := range sub.Steps[sub.Decrypted():] {
		if slices.Contains(closed, step.Chain) {
			return Work{}, fmt.Errorf("%w: it runs something on chain %s before bundles that votes of an earlier round may have opened", ErrRefused, step.Chain)
		}
	}
	return Work{Due: st.Due}, nil
}

// acceptsStart says whether this operator votes for a subblock that starts the lane. The caller holds mu.
func (l *Lane) acceptsStart() bool {
	return l.enabled() && (l.lenient() || len(l.unwilling()) == 0)
}
