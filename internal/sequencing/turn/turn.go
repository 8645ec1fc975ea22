package turn

import (
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Phase is what an operator is doing. The package's comment has the transitions.
type Phase int

// The phases.
const (
	Idle Phase = iota
	Waiting
	Drafting
	DraftFailed
	Following
	Building
	Checking
	Committing
)

func (p Phase) answersCall() bool { return p >= Building }

func (p Phase) worksAhead() bool { return p != Idle && !p.answersCall() }

// Turn is an operator's state. It is a value: a step on a copy leaves the original as it was.
type Turn struct {
	Phase     Phase
	Agreed    common.Hash // the newest subblock that is committed
	Open      Open
	Candidate *Candidate // nil if there is none
	// Leads says that this operator proposes the subblock after Agreed, as far as the rotation has told.
	Leads bool
	// Voted says that the newest subblock needed votes. Otherwise the operator is alone, or has just started.
	Voted bool

	ahead     ahead // in the phases that work ahead
	postponed ahead // that was asked for during a call; its phase is Idle if none was
	jobs      uint64
	forecast  forecast
	refusal   refusal
	// newOrigins is the last opening that this operator has proposed, if that has new L1 origins and is not agreed on. The others
	// may not have those origins yet, so the next opening does without them.
	newOrigins common.Hash
	stopped    bool
	laneIsIdle func(*sequence.Subblock) bool
}

// Open is the slot of which some subblocks are agreed, but not the last. It is zero if there is none.
type Open struct {
	Slot *slots.Slot
	Last *sequence.Subblock // that is agreed
	Due  time.Time          // when its next subblock is complete
}

// Candidate is a subblock that was run on top of what is agreed.
type Candidate struct {
	Subblock *sequence.Subblock
	Hash     common.Hash
	Aside    bool // it is the block of a chain that is set aside
	// Run and Slot have its sessions. This package only hands them on.
	Run  *slots.Candidate
	Slot *slots.Slot
}

// CandidateOf describes a subblock that was run.
func CandidateOf(c *slots.Candidate) *Candidate {
	return &Candidate{Subblock: c.Subblock, Hash: c.Hash, Aside: c.Beside(), Run: c, Slot: c.Slot()}
}

// ahead is work on a subblock that the rotation has not asked for yet.
type ahead struct {
	phase Phase       // that it begins with: Drafting or Following
	base  common.Hash // the subblock that it builds on
	job   uint64
}

// forecast is the stream that this operator would follow.
type forecast struct {
	leader common.Address
	base   common.Hash
	// spent says that no stream on that base is followed any more, whatever leaders send: one was, or the proposal has come.
	spent bool
}

// refusal is this operator's last vote against a subblock.
type refusal struct {
	hash common.Hash
	why  error
}

// New returns the state of an operator that has just started. laneIsIdle says whether the subblock after a
// candidate can be built without the votes for it, which bring the keys of encrypted bundles. It must wait for nothing.
func New(laneIsIdle func(candidate *sequence.Subblock) bool) Turn {
	return Turn{laneIsIdle: laneIsIdle}
}

// Has returns the candidate if it has that hash, and otherwise nil.
func (t *Turn) Has(hash common.Hash) *slots.Candidate {
	if !t.isCandidate(hash) {
		return nil
	}
	return t.Candidate.Run
}

func (t *Turn) isCandidate(hash common.Hash) bool {
	return t.Candidate != nil && t.Candidate.Hash == hash
}

// Refusal returns why this operator has voted against a subblock, and nil unless that was its last vote.
func (t *Turn) Refusal(hash common.Hash) error {
	if t.refusal.hash != hash {
		return nil
	}
	return t.refusal.why
}

// Expected returns the leader whose forecast is wanted, and the subblock that it has to build on.
func (t *Turn) Expected() (leader common.Address, base common.Hash) {
	return t.forecast.leader, t.forecast.base
}

// tip returns the subblock that work ahead would build on, and false if that has to be agreed on first.
func (t *Turn) tip() (common.Hash, bool) {
	c := t.Candidate
	if c == nil {
		return t.Agreed, true
	}
	return c.Hash, !c.Subblock.Last() && t.laneIsIdle(c.Subblock) // the pools follow a block only when it is agreed
}

// startAt describes the sessions for work that builds on a subblock.
func (t *Turn) startAt(base common.Hash) Start {
	start := Start{Lead: slots.Lead{Base: base, KeepOrigins: t.newOrigins != (common.Hash{})}}
	switch {
	case t.isCandidate(base):
		start.Slot = t.Candidate.Slot
		start.Before = t.Candidate.Subblock
		start.OnCandidate = true
	case t.Candidate != nil || base != t.Agreed:
		start.Overtaken = true
	default:
		start.Slot = t.Open.Slot
		start.Before = t.Open.Last
	}
	return start
}
