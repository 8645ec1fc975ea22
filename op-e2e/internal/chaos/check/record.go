// Package check judges the record of a run: a chaos run as a whole, and the safety of any other. It does no I/O.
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
	Differences []string // from the super roots of a node that has synced afterwards
	Outcome     Outcome
	Ledgers     [][]Slot // by node; empty if they were not read
	// Steady says that no fault can have a slot abandoned, or a bundle end at one operator alone.
	Steady bool
}

// Fault is one of the schedule, with its real times.
type Fault struct {
	schedule.Fault
	Began, Ended time.Time
	Harm         string `json:",omitempty"` // what it was seen to do, and must not; of a faulty leader or a challenge, that it has had an effect
}

// Side is what users saw of one sequencer.
type Side struct {
	Requests []history.Request
	Heads    history.Heads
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
	Chains []map[uint64][]Block // by node and chain, ascending
	// Balances are those of the accounts that payments go to.
	Balances []Balance
	Reverted []history.Tx // of the requests
}

// Block is one of a chain.
type Block struct {
	Number, Time uint64
	Hash, Parent common.Hash
	Txs          []common.Hash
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
	Replaced    Rule = "replaced"     // so is a block that was announced
	Split       Rule = "split"        // a request takes effect as a whole and in one slot, or not at all
	Revived     Rule = "revived"      // what has finally ended, or must revert, takes no effect
	Undelivered Rule = "undelivered"  // every message arrives
	Duplicated  Rule = "duplicated"   // nothing happens twice
	Forked      Rule = "forked"       // all nodes have the same chains and ledgers
	Unrecovered Rule = "unrecovered"  // all works again by itself
	Panicked    Rule = "panicked"     // no op-node panics
	Unnamed     Rule = "unnamed"      // status names each fault that lasts
	FewerBlocks Rule = "fewer-blocks" // than the control, beyond the margin
	CrowdedOut  Rule = "crowded-out"  // the best tip waits no longer than at the control, beyond the margin
	Exhausted   Rule = "exhausted"    // strangers cannot use up an op-node's descriptors
	Unanswered  Rule = "unanswered"   // a node that stops gives receipts for what it has taken
	Absent      Rule = "absent"       // a lost machine is back in seconds
	Behind      Rule = "behind"       // chains with a quorum lose the grace and a few rounds, once
	Dragged     Rule = "dragged"      // nodes follow what an owner posts, which delays neither the blocks nor the deposits of other chains
	Evicted     Rule = "evicted"      // callers cannot have a client end a session
	Misled      Rule = "misled"       // a faulty leader has no chain set aside, and makes no block over two block times late
	Diverged    Rule = "diverged"     // after expired challenges, a node that syncs has the same super roots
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
	for _, text := range r.Differences {
		v.add(Diverged, "%s", text)
	}
	return slices.Concat(v, r.Safety(), r.unnamed(), r.fewerBlocks(), r.crowdedOut(), r.broken())
}

// Unjudged says why the record shows nothing of a rule that needs times in which the machine keeps up. It has no entry
// for a rule that was applied.
func (r *Record) Unjudged() map[Rule]string {
	why := map[Rule]string{Unnamed: "no fault was due in any status"}
	for i, f := range r.Faults {
		if naming, _ := r.Naming(i); naming != NotDue {
			delete(why, Unnamed)
		}
		if f.Kind.OfRoom() && min(r.Waits(&r.Ours, f.Chain).Compared, r.Waits(&r.Control, f.Chain).Compared) == 0 {
			why[CrowdedOut] = fmt.Sprintf("no wait on chain %d was compared", f.Chain)
		}
	}
	if !slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Kind.OfRoom() }) {
		why[CrowdedOut] = "room was never scarce"
	}
	for _, chain := range schedule.Chains {
		if r.Blocks(&r.Ours, chain).Compared == 0 {
			why[FewerBlocks] = fmt.Sprintf("no block of chain %d was compared", chain)
		}
	}
	judged := map[Rule]bool{}
	for i := range r.Faults {
		if p := r.promise(i); p.rule != "" {
			judged[p.rule] = judged[p.rule] || p.judged
		}
	}
	for rule, once := range judged {
		if !once {
			why[rule] = "its fault always met other trouble"
		}
	}
	return why
}

// overloaded says whether the machine was so around some time, or shortly before.
func (r *Record) overloaded(at time.Time) bool {
	return Overloaded(r.Overloaded, at, r.Schedule.Paced)
}

// Overloaded says whether a time is near one of a machine's overloads.
func Overloaded(overloads []time.Time, at time.Time, paced func(time.Duration) time.Duration) bool {
	return slices.ContainsFunc(overloads, func(t time.Time) bool {
		return at.After(t.Add(-2*paced(Punctual))) && at.Before(t.Add(paced(aftermath)))
	})
}

// clock is a moment in the schedule's time, with the time of the logs.
func (r *Record) clock(t time.Time) string {
	return fmt.Sprintf("%.0f s (%s)", t.Sub(r.Began).Seconds(), t.Format(time.TimeOnly))
}
