package slots

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Stage is a part of making a slot.
type Stage string

const (
	StageAttributes Stage = "attributes" // L1 origins and payload attributes
	StageOpen       Stage = "open"       // sessions are opened
	StageRelays     Stage = "relays"     // messages of plain transactions are relayed
	StageBundles    Stage = "bundles"    // the leader's bundles run: from the first one's begin to the last one's end
	StageFill       Stage = "fill"       // the leader takes transactions from the pools
	StageCut        Stage = "cut"        // the leader states the results of a subblock that does not seal
	StageSeal       Stage = "seal"       // the leader seals the blocks
	StageVerify     Stage = "verify"     // another leader's subblock is run, checked, and sealed if it is the last
	StageAgree      Stage = "agree"      // the operators vote
	StageLog        Stage = "log"        // the slot is written to the ledger and synced
	StageHandOver   Stage = "hand_over"  // engines store their blocks and drivers take them
	StageInsert     Stage = "insert"     // of hand_over: the engine
	StageDeliver    Stage = "deliver"    // of hand_over: the driver, and gossip
	StageIndex      Stage = "index"      // messages are added to the history
)

// Span is when a stage was at work: on one chain, or on all if Chain is 0.
type Span struct {
	Stage      Stage
	Chain      sequence.ChainID
	Subblock   uint64 // index in the slot
	Start, End time.Time
}

// spansPerChain is about how many a slot has, so that it allocates once.
const spansPerChain = 8

// addSpan notes when a stage was at work. Chains are worked on in parallel, and the next subblock may be
// made while the one before is committed.
func (sl *Slot) addSpan(s Span) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	if sl.spans == nil {
		sl.spans = make([]Span, 0, 4*spansPerChain)
	}
	sl.spans = append(sl.spans, s)
}

// timed runs a stage of one chain. Stages that fail are noted too.
func (sl *Slot) timed(stage Stage, b *block, subblock uint64, f func() error) error {
	start := sl.clock.Now()
	err := f()
	sl.addSpan(Span{stage, b.ID, subblock, start, sl.clock.Now()})
	return err
}

// stopwatch measures the stages of a slot that follow each other.
type stopwatch struct {
	slot     *Slot
	subblock uint64
	last     time.Time
}

func (sl *Slot) watch(subblock uint64) *stopwatch {
	return &stopwatch{slot: sl, subblock: subblock, last: sl.clock.Now()}
}

func (w *stopwatch) restart() { w.last = w.slot.clock.Now() }

// lap ends a stage, and adds its time to the report.
func (w *stopwatch) lap(stage Stage, d *time.Duration) {
	now := w.slot.clock.Now()
	*d += now.Sub(w.last)
	w.slot.addSpan(Span{stage, 0, w.subblock, w.last, now})
	w.last = now
}
