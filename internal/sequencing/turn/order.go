package turn

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Work is the kind of an order.
type Work int

const (
	// Nothing is the zero Order.
	Nothing Work = iota
	// Draft ends the work ahead, and builds the next subblock in the background.
	Draft
	// Follow ends the work ahead, and runs the leader's forecast in the background.
	Follow
	// FollowOn runs what is new in that forecast.
	FollowOn
	// Answer ends the work ahead, and gives the sessions to the caller of the step.
	Answer
	// AwaitDraft gives the draft's result to the caller.
	AwaitDraft
	// KeepDraft forgets the draft without taking it back: it is the candidate now.
	KeepDraft
)

// Order is what has to be done after a step. The worker carries orders out one after the other, in the order of the steps.
type Order struct {
	Work Work
	// Job identifies a Draft or a Follow, for the later steps about it.
	Job uint64
	// Start is where the work begins.
	Start Start
	// Leader is the one to Follow.
	Leader common.Address

	// Proposal, if set, keeps the work on a forecast if it continues that.
	Proposal *sequence.Subblock
	// Abandon is an open slot that is given up before an Answer, and Lose a candidate that is taken back after that.
	Abandon *slots.Slot
	Lose    *slots.Candidate
}

// Start is what the sessions hold when a piece of work begins.
type Start struct {
	slots.Lead
	Slot *slots.Slot // that the work continues; nil if it opens one
	// Overtaken says that the sessions hold another subblock than Base, so that the work cannot begin.
	Overtaken bool
}
