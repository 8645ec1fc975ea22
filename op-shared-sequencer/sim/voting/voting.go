// Package voting is how an operator votes on one height, for the simulation: CometBFT's rules
// as consensus/state.go has them, with its names for the steps.
// Messages go in, votes come out; there is no clock, network or disk.
//
// The simulation needs the library's own rules, and not those of a paper: a set can stop for
// good between what the library votes for by itself, once it is locked, and what it asks
// rotation/cometbft about each time. A simulation with friendlier rules never meets that. The
// library itself cannot run in it, as it has clocks and goroutines of its own, so a test of
// rotation/cometbft gives the same messages to both and compares them after each.
//
// The caller does what is the library's reactor's: it sends proposals, blocks and votes again
// until they are taken. Of an operator that votes twice, each vote counts for its block; the library
// counts the second one only after others have said that it matters.
package voting

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
)

// ID names a block. The zero one stands for none: a vote for nothing.
type ID = common.Hash

// Step of a round, with the library's numbers.
type Step int

// Steps in their order.
const (
	StepNewHeight Step = iota + 1
	StepNewRound
	StepPropose
	StepPrevote
	StepPrevoteWait
	StepPrecommit
	StepPrecommitWait
	StepCommit
)

// Kind of a vote.
type Kind int

// The two kinds.
const (
	Prevote Kind = iota
	Precommit
)

func (k Kind) String() string { return [...]string{"prevote", "precommit"}[k] }

// Message is what a Voter takes in: Proposal, Block, Vote or Timeout.
type Message any

// Proposal of a round's leader. POLRound is the earlier round in which the block had more
// than two thirds of the prevotes, -1 if there is none.
type Proposal struct {
	Round, POLRound int
	Block           ID
}

// Block has come whole.
type Block struct{ ID ID }

// Vote of an operator.
type Vote struct {
	From, Round int
	Kind        Kind
	Block       ID
}

// Timeout that was asked for by Operator.Wait.
type Timeout struct {
	Round int
	Step  Step
}

// Operator is what a Voter asks of the operator whose votes it makes.
type Operator interface {
	// Leads says whether this operator is the leader of a round.
	Leads(round int) bool
	// Make makes a block to propose. It is not asked when there is one that had its votes.
	Make() ID
	// Judge says whether a proposed block is voted for. votedFor gives the block that more
	// than two thirds voted for in a round, false if there is none.
	Judge(p Proposal, block ID, votedFor func(round int) (ID, bool)) bool
	// Sign is asked for each Proposal and Vote. It refuses what contradicts one that was
	// signed before.
	Sign(m Message) bool
	// Wait asks for a Timeout, in the place of the one before.
	Wait(t Timeout)
}

// Voter is an operator's part in the agreement on one height.
type Voter struct {
	self   int
	powers []int64
	op     Operator

	Round int
	Step  Step

	proposal *Proposal // of the round
	parts    ID        // the block that is taken in, not always the proposal's
	whole    bool      // it is there

	// Locked is the block that this operator votes for whatever is proposed.
	Locked      ID
	LockedRound int
	// Valid is the newest block that had its votes: the one to propose.
	Valid      ID
	ValidRound int

	commitRound int
	triggered   bool // the wait for more precommits of the round has begun
	decided     bool
	waits       Timeout
	votes       map[at]*tally
	own         []Message
}

type at struct {
	round int
	kind  Kind
}

// New begins a height, for operator self of n with one vote each.
func New(self, n int, op Operator) *Voter { return Weighted(self, slices.Repeat([]int64{1}, n), op) }

// Weighted is New for operators with the given powers.
func Weighted(self int, powers []int64, op Operator) *Voter {
	return &Voter{self: self, powers: powers, op: op, Step: StepNewHeight, LockedRound: -1, ValidRound: -1, votes: map[at]*tally{}}
}

// Begin asks for the time at which round 0 begins, unless a later one is waited for.
func (v *Voter) Begin() { v.wait(0, StepNewHeight) }

// Own is the next message that this operator made: for the others, and to be taken in itself.
func (v *Voter) Own() (Message, bool) {
	if len(v.own) == 0 || v.decided {
		return nil, false
	}
	m := v.own[0]
	v.own = v.own[1:]
	return m, true
}

// Decided is the block that was agreed on, and its round.
func (v *Voter) Decided() (round int, block ID, ok bool) { return v.commitRound, v.parts, v.decided }

// Waits is the Timeout that was asked for last.
func (v *Voter) Waits() Timeout { return v.waits }

// Wants is the block that is taken in next, zero if there is none.
func (v *Voter) Wants() ID {
	if v.whole || v.decided {
		return ID{}
	}
	return v.parts
}

// Proposed says whether the round has its proposal.
func (v *Voter) Proposed() bool { return v.proposal != nil }

// Take takes in a message.
func (v *Voter) Take(m Message) {
	if v.decided {
		return
	}
	switch m := m.(type) {
	case Proposal:
		v.setProposal(m)
	case Block:
		if v.Wants() == m.ID && m.ID != (ID{}) {
			v.whole = true
			v.handleCompleteProposal()
		}
	case Vote:
		v.addVote(m)
	case Timeout:
		v.handleTimeout(m)
	}
}

func (v *Voter) block() ID {
	if v.whole {
		return v.parts
	}
	return ID{}
}

// wait: the library has one timer, which only a later step takes over.
func (v *Voter) wait(round int, step Step) {
	if round < v.waits.Round || (round == v.waits.Round && step <= v.waits.Step) {
		return
	}
	v.waits = Timeout{round, step}
	v.op.Wait(v.waits)
}

func (v *Voter) handleTimeout(t Timeout) {
	if t.Round < v.Round || (t.Round == v.Round && t.Step < v.Step) {
		return
	}
	switch t.Step {
	case StepNewHeight:
		v.enterNewRound(0)
	case StepPropose:
		v.enterPrevote(t.Round)
	case StepPrevoteWait:
		v.enterPrecommit(t.Round)
	case StepPrecommitWait:
		v.enterPrecommit(t.Round)
		v.enterNewRound(t.Round + 1)
	}
}

// entered says whether a step was, or is over.
func (v *Voter) entered(round int, step Step) bool {
	return v.decided || round < v.Round || (round == v.Round && step <= v.Step)
}

func (v *Voter) enterNewRound(round int) {
	if v.entered(round, StepNewRound) {
		return
	}
	v.Round, v.Step = round, StepNewRound
	if round != 0 { // what has come for round 0 may have come early
		v.proposal, v.parts, v.whole = nil, ID{}, false
	}
	v.triggered = false
	v.enterPropose(round)
}

func (v *Voter) enterPropose(round int) {
	if v.entered(round, StepPropose) {
		return
	}
	v.wait(round, StepPropose)
	if v.op.Leads(round) {
		v.decideProposal(round)
	}
	v.Step = StepPropose
	if v.isProposalComplete() {
		v.enterPrevote(round)
	}
}

func (v *Voter) decideProposal(round int) {
	p := Proposal{round, v.ValidRound, v.Valid}
	if v.Valid == (ID{}) {
		p.Block = v.op.Make()
	}
	if v.op.Sign(p) {
		v.own = append(v.own, p, Block{p.Block})
	}
}

func (v *Voter) setProposal(p Proposal) {
	if v.proposal != nil || p.Round != v.Round || p.POLRound < -1 || p.POLRound >= p.Round {
		return
	}
	v.proposal = &p
	if v.parts == (ID{}) {
		v.parts = p.Block
	}
}

func (v *Voter) isProposalComplete() bool {
	if v.proposal == nil || !v.whole {
		return false
	}
	if v.proposal.POLRound < 0 {
		return true
	}
	_, ok := v.votedFor(v.proposal.POLRound)
	return ok
}

func (v *Voter) handleCompleteProposal() {
	id, ok := v.votedFor(v.Round)
	if ok && id == v.parts && v.ValidRound < v.Round {
		v.ValidRound, v.Valid = v.Round, id
	}
	if v.Step <= StepPropose && v.isProposalComplete() {
		v.enterPrevote(v.Round)
		if ok {
			v.enterPrecommit(v.Round)
		}
	} else if v.Step == StepCommit {
		v.tryFinalizeCommit()
	}
}

func (v *Voter) enterPrevote(round int) {
	if v.entered(round, StepPrevote) {
		return
	}
	v.doPrevote()
	v.Step = StepPrevote
}

func (v *Voter) doPrevote() {
	switch {
	case v.Locked != (ID{}):
		v.vote(Prevote, v.Locked)
	case v.whole && v.op.Judge(v.proposed(), v.parts, v.votedFor):
		v.vote(Prevote, v.parts)
	default:
		v.vote(Prevote, ID{})
	}
}

// proposed is the round's proposal; one without an earlier round if there is none.
func (v *Voter) proposed() Proposal {
	if v.proposal == nil {
		return Proposal{Round: v.Round, POLRound: -1}
	}
	return *v.proposal
}

func (v *Voter) enterPrevoteWait(round int) {
	if v.entered(round, StepPrevoteWait) {
		return
	}
	v.wait(round, StepPrevoteWait)
	v.Step = StepPrevoteWait
	v.Round = round
}

func (v *Voter) enterPrecommit(round int) {
	if v.entered(round, StepPrecommit) {
		return
	}
	id, ok := v.votedFor(round)
	switch {
	case !ok:
		id = ID{}
	case id == (ID{}):
		v.unlock()
	case v.Locked == id:
		v.LockedRound = round
	case v.block() == id:
		v.LockedRound, v.Locked = round, id
	default: // not here: it has to be fetched
		v.unlock()
		if v.parts != id {
			v.parts, v.whole = id, false
		}
		id = ID{}
	}
	v.vote(Precommit, id)
	v.Round, v.Step = round, StepPrecommit
}

func (v *Voter) unlock() { v.LockedRound, v.Locked = -1, ID{} }

func (v *Voter) enterPrecommitWait(round int) {
	if v.decided || round < v.Round || (v.Round == round && v.triggered) {
		return
	}
	v.wait(round, StepPrecommitWait)
	v.triggered = true
}

func (v *Voter) enterCommit(round int) {
	if v.decided || StepCommit <= v.Step {
		return
	}
	v.Step, v.commitRound = StepCommit, round
	id, _ := v.majority(round, Precommit)
	if v.Locked == id {
		v.parts, v.whole = id, true
	}
	if v.parts != id {
		v.parts, v.whole = id, false
	}
	v.tryFinalizeCommit()
}

func (v *Voter) tryFinalizeCommit() {
	if id, _ := v.majority(v.commitRound, Precommit); v.block() == id {
		v.decided = true
	}
}

func (v *Voter) vote(kind Kind, id ID) {
	if m := (Vote{v.self, v.Round, kind, id}); v.op.Sign(m) {
		v.own = append(v.own, m)
	}
}

func (v *Voter) addVote(x Vote) {
	t := v.votes[at{x.Round, x.Kind}]
	if t == nil {
		t = &tally{powers: v.powers, all: map[int]bool{}, by: map[ID]map[int]bool{}}
		v.votes[at{x.Round, x.Kind}] = t
	}
	if !t.add(x) {
		return
	}
	if x.Kind == Prevote {
		v.addedPrevote(x, t)
	} else {
		v.addedPrecommit(x, t)
	}
}

func (v *Voter) addedPrevote(x Vote, t *tally) {
	id, ok := t.majority()
	if ok {
		if v.Locked != (ID{}) && v.LockedRound < x.Round && x.Round <= v.Round && v.Locked != id {
			v.unlock()
		}
		if id != (ID{}) && v.ValidRound < x.Round && x.Round == v.Round {
			if v.block() == id {
				v.ValidRound, v.Valid = x.Round, id
			}
			if v.parts != id {
				v.parts, v.whole = id, false
			}
		}
	}
	switch {
	case v.Round < x.Round && t.any():
		v.enterNewRound(x.Round)
	case v.Round == x.Round && StepPrevote <= v.Step:
		if ok && (v.isProposalComplete() || id == (ID{})) {
			v.enterPrecommit(x.Round)
		} else if t.any() {
			v.enterPrevoteWait(x.Round)
		}
	case v.proposal != nil && v.proposal.POLRound == x.Round:
		if v.isProposalComplete() {
			v.enterPrevote(v.Round)
		}
	}
}

func (v *Voter) addedPrecommit(x Vote, t *tally) {
	id, ok := t.majority()
	switch {
	case ok:
		v.enterNewRound(x.Round)
		v.enterPrecommit(x.Round)
		if id != (ID{}) {
			v.enterCommit(x.Round)
		} else {
			v.enterPrecommitWait(x.Round)
		}
	case v.Round <= x.Round && t.any():
		v.enterNewRound(x.Round)
		v.enterPrecommitWait(x.Round)
	}
}

// votedFor is what more than two thirds gave their prevotes to in a round.
func (v *Voter) votedFor(round int) (ID, bool) { return v.majority(round, Prevote) }

func (v *Voter) majority(round int, kind Kind) (ID, bool) {
	if t := v.votes[at{round, kind}]; t != nil {
		return t.majority()
	}
	return ID{}, false
}

// tally has the votes of a kind in a round.
type tally struct {
	powers []int64
	all    map[int]bool // who has voted
	by     map[ID]map[int]bool
	first  *ID // that had more than two thirds
}

// add is false for a vote that is there.
func (t *tally) add(x Vote) bool {
	if t.by[x.Block][x.From] {
		return false
	}
	if t.by[x.Block] == nil {
		t.by[x.Block] = map[int]bool{}
	}
	t.by[x.Block][x.From], t.all[x.From] = true, true
	if t.first == nil && t.quorum(t.by[x.Block]) {
		t.first = &x.Block
	}
	return true
}

// any says whether more than two thirds have voted, for whatever it was.
func (t *tally) any() bool { return t.quorum(t.all) }

func (t *tally) quorum(voted map[int]bool) bool {
	var sum, total int64
	for i, power := range t.powers {
		if total += power; voted[i] {
			sum += power
		}
	}
	return 3*sum > 2*total
}

func (t *tally) majority() (ID, bool) {
	if t.first == nil {
		return ID{}, false
	}
	return *t.first, true
}
