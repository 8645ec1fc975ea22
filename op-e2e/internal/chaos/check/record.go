// Package check judges the record of a chaos run. It does no I/O.
package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

// Record is all that was seen in a run.
type Record struct {
	Schedule schedule.Schedule
	// Began is the schedule's time 0, and Ended is when the cause of its last fault was gone.
	Began, Ended time.Time
	// Read is when watching ended, and the outcome was read.
	Read time.Time
	// Overloaded are moments up to which the machine was too busy for any sequencer to keep time.
	Overloaded    []time.Time
	Faults        []Fault
	Ours, Control Side
	// The rest is of our side.
	Reorgs      []Reorg
	Statuses    []Status // in the order of time, for each node
	Unrecovered []string // what was still wrong when the time for recovery was over
	Panics      []string // of op-nodes
	Outcome     Outcome
}

// Fault is one of the schedule, with its real times.
type Fault struct {
	schedule.Fault
	Began, Ended time.Time
}

// Side is what users saw of one sequencer.
type Side struct {
	Requests []history.Request
	Heads    []Head // in the order of time, for each node and chain
}

// Head is a new latest block of a node's execution client.
type Head struct {
	Seen         time.Time
	Node         int
	Chain        uint64
	Number, Time uint64
	Hash, Origin common.Hash
}

// Reorg is one of L1.
type Reorg struct {
	At      time.Time
	Since   uint64 // timestamp of the first removed block
	Removed []common.Hash
}

// Status is what the command status says at a node.
type Status struct {
	At       time.Time
	Node     int
	Silent   bool      `json:",omitempty"` // the node does not answer
	Troubles []Trouble `json:",omitempty"`
	Problems []string  `json:",omitempty"`
}

// Trouble is one of sharedseq_status.
type Trouble struct{ Kind, What string }

// Outcome is the chains at the end, up to one timestamp.
type Outcome struct {
	Blocks map[uint64][]Block // of node 0, by chain and number
	// Tips are each other node's blocks at the numbers of the last of Blocks.
	Tips []Head
	// Balances are those of the accounts that payments go to.
	Balances []Balance
}

// Block is one of a chain.
type Block struct {
	Hash common.Hash
	Time uint64
	Txs  []common.Hash
}

// Balance is what the payee of a payment has.
type Balance struct {
	history.Payment
	Has uint64
}

// Rule is a promise of the sequencer.
type Rule string

const (
	Lost        Rule = "lost"         // what was confirmed is where it was confirmed, unless L1 took it back
	Split       Rule = "split"        // a request takes effect as a whole and in one slot, or not at all
	Revived     Rule = "revived"      // what has finally ended, or must revert, takes no effect
	Undelivered Rule = "undelivered"  // every message arrives
	Duplicated  Rule = "duplicated"   // and only once
	Forked      Rule = "forked"       // all nodes have the same chains
	Unrecovered Rule = "unrecovered"  // all works again by itself
	Panicked    Rule = "panicked"     // no op-node panics
	Unnamed     Rule = "unnamed"      // status names each fault that lasts
	FewerBlocks Rule = "fewer-blocks" // than the control, beyond the margin
	CrowdedOut  Rule = "crowded-out"  // the best tip waits no longer than at the control, beyond the margin
)

// Violation is a broken promise.
type Violation struct {
	Rule Rule
	Text string
}

type violations []Violation

func (v *violations) add(rule Rule, format string, args ...any) {
	*v = append(*v, Violation{rule, fmt.Sprintf(format, args...)})
}

// Violations are all that the record shows.
func (r *Record) Violations() []Violation {
	var v violations
	for _, text := range r.Unrecovered {
		v.add(Unrecovered, "%s", text)
	}
	for _, text := range r.Panics {
		v.add(Panicked, "%s", text)
	}
	return slices.Concat(v, r.safety(), r.unnamed(), r.fewerBlocks(), r.crowdedOut())
}

// overloaded says whether the machine was so around some time, or shortly before.
func (r *Record) overloaded(at time.Time) bool {
	return slices.ContainsFunc(r.Overloaded, func(t time.Time) bool { return at.After(t.Add(-2*Punctual)) && at.Before(t.Add(aftermath)) })
}

// clock is a moment in the schedule's time, with the time of the logs.
func (r *Record) clock(t time.Time) string {
	return fmt.Sprintf("%.0f s (%s)", t.Sub(r.Began).Seconds(), t.Format(time.TimeOnly))
}
