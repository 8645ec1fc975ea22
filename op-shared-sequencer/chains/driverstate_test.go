package chains

import (
	"errors"
	"fmt"
	"math/rand"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/event"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

var (
	start = time.Unix(1_800_000_000, 0)
	l2A   = eth.L2BlockRef{Hash: common.Hash{0xa}, Number: 10}
	l2B   = eth.L2BlockRef{Hash: common.Hash{0xb}, Number: 11, ParentHash: l2A.Hash}
)

func running() driverState {
	return driverState{running: true, active: true, confirmed: true, localSafe: l2A, safe: l2A}
}

// reasonOf is why a chain cannot be built on whose driver is in the given state, if all else is well.
func reasonOf(s driverState, head eth.L2BlockRef, denied *uint64, now time.Time) Reason {
	o := observation{now: now, member: true, driver: &s, head: head, denied: denied, inLine: true, quorum: true}
	return o.reason()
}

func TestBlocked(t *testing.T) {
	eleven := uint64(11)
	for name, test := range map[string]struct {
		change func(s *driverState)
		head   eth.L2BlockRef
		denied *uint64
		want   string // "" if ready
	}{
		"ready":           {head: l2B},
		"not running":     {change: func(s *driverState) { s.running = false }, head: l2B, want: "virtual node"},
		"switched off":    {change: func(s *driverState) { s.active = false }, head: l2B, want: "switched off"},
		"just started":    {change: func(s *driverState) { s.confirmed = false }, head: l2B, want: "initial engine reset"},
		"resetting":       {change: func(s *driverState) { s.resetting = true }, head: l2B, want: "resetting"},
		"deriving":        {change: func(s *driverState) { s.deriving = true }, head: l2B, want: "derivation is building"},
		"backing off":     {change: func(s *driverState) { s.notBefore = start.Add(1) }, head: l2B, want: "backing off"},
		"back-off over":   {change: func(s *driverState) { s.notBefore = start }, head: l2B},
		"denied above":    {head: l2B, denied: &eleven, want: "block 11, which was invalidated"},
		"denied replaced": {change: func(s *driverState) { s.localSafe = l2B }, head: l2B, denied: &eleven},
		"no head":         {want: "head is not known"},
		"lag at limit":    {change: func(s *driverState) { s.maxSafeLag = 1 }, head: l2B, want: "the limit is 1"},
		"lag below limit": {change: func(s *driverState) { s.maxSafeLag = 2 }, head: l2B},
	} {
		t.Run(name, func(t *testing.T) {
			s := running()
			if test.change != nil {
				test.change(&s)
			}
			got := reasonOf(s, test.head, test.denied, start).String()
			if test.want == "" {
				require.Empty(t, got)
			} else {
				require.Contains(t, got, test.want)
			}
		})
	}
}

func derived(parent eth.L2BlockRef) opengine.BuildStartEvent {
	return opengine.BuildStartEvent{Attributes: &derive.AttributesWithParent{Parent: parent, DerivedFrom: eth.L1BlockRef{Number: 5}}}
}

// The event orders were recorded from op-supernode; each ends in a chain that can be built on.
func TestEventOrders(t *testing.T) {
	confirm := opengine.EngineResetConfirmedEvent{LocalUnsafe: l2B, LocalSafe: l2A}
	forkchoice := func(head eth.L2BlockRef) opengine.ForkchoiceUpdateEvent {
		return opengine.ForkchoiceUpdateEvent{UnsafeL2Head: head, SafeL2Head: l2A}
	}
	type step struct {
		ev    event.Event
		abort bool
		ready bool // after the cool-down of a reset
	}
	for name, steps := range map[string][]step{
		"start": {
			{ev: rollup.ResetEvent{Err: errors.New("initial reset")}, abort: true},
			{ev: confirm, abort: true, ready: true},
			{ev: forkchoice(l2B), ready: true},
		},
		"L1 reorg": {
			{ev: confirm, abort: true, ready: true},
			{ev: rollup.ResetEvent{Err: errors.New("reorg")}, abort: true},
			{ev: forkchoice(l2A)},
			{ev: confirm, abort: true, ready: true},
		},
		"denied block is replaced": {
			{ev: confirm, abort: true, ready: true},
			{ev: derived(l2A), abort: true},
			{ev: forkchoice(l2A)},
			{ev: opengine.BuildStartedEvent{Parent: l2A, DerivedFrom: eth.L1BlockRef{Number: 5}}, abort: true},
			{ev: derived(l2A), abort: true}, // deposits only
			{ev: opengine.PayloadSuccessEvent{Ref: l2B}, ready: true},
		},
		"replacement exists already": { // no payload event follows
			{ev: confirm, abort: true, ready: true},
			{ev: derived(l2A), abort: true},
			{ev: forkchoice(l2A)},
			{ev: forkchoice(l2B), ready: true},
		},
		"own build is not derivation's": {
			{ev: confirm, abort: true, ready: true},
			{ev: opengine.BuildStartEvent{Attributes: &derive.AttributesWithParent{Parent: l2A}}, ready: true},
			{ev: opengine.BuildStartedEvent{Parent: l2A}, ready: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := driverState{running: true, active: true}
			for i, st := range steps {
				require.Equal(t, st.abort, s.observe(st.ev, start, time.Second), "abort after step %d, %s", i, st.ev)
				why := reasonOf(s, l2B, nil, start.Add(time.Second))
				require.Equal(t, st.ready, why.Ready(), "step %d, %s: %q", i, st.ev, why)
			}
		})
	}
}

func TestResetRestsOneBlock(t *testing.T) {
	s := running()
	s.observe(rollup.ResetEvent{}, start, 2*time.Second)
	s.observe(opengine.EngineResetConfirmedEvent{LocalSafe: l2A}, start, 2*time.Second)
	require.Equal(t, BackingOff, reasonOf(s, l2B, nil, start.Add(2*time.Second-1)).Cause)
	require.True(t, reasonOf(s, l2B, nil, start.Add(2*time.Second)).Ready())
}

// contestedEngine is an engine whose head a driver and a sequencer both move. Only a driverState keeps them apart: the
// sequencer knows nothing else of the driver.
type contestedEngine struct {
	*require.Assertions
	rng   *rand.Rand
	state driverState
	now   time.Time

	blocks    []eth.L2BlockRef // canonical, by number
	parent    *eth.L2BlockRef  // of the sequencer's open block, nil if it has none
	sequenced int              // blocks that the sequencer has finished
}

func (e *contestedEngine) head() eth.L2BlockRef { return e.blocks[len(e.blocks)-1] }

func (e *contestedEngine) extend() {
	next := eth.L2BlockRef{Number: e.head().Number + 1, ParentHash: e.head().Hash}
	e.rng.Read(next.Hash[:])
	e.blocks = append(e.blocks, next)
}

func (e *contestedEngine) someBlock() eth.L2BlockRef { return e.blocks[e.rng.Intn(len(e.blocks))] }

func (e *contestedEngine) rewind(to eth.L2BlockRef) { e.blocks = e.blocks[:to.Number+1] }

// sequence lets a block time pass, in which the sequencer finishes its block, or opens one if it may.
func (e *contestedEngine) sequence() {
	e.now = e.now.Add(time.Second)
	switch {
	case e.parent != nil:
		e.Equal(e.head(), *e.parent, "the sequencer finishes a block whose parent the driver has left")
		e.extend()
		e.parent = nil
		e.sequenced++
	case reasonOf(e.state, e.head(), nil, e.now).Ready():
		e.parent = new(e.head())
	}
}

// emit delivers an event of the driver, and gives the sequencer some time before the driver's next step.
func (e *contestedEngine) emit(ev event.Event) {
	if e.state.observe(ev, e.now, time.Second) {
		e.parent = nil
	}
	for range e.rng.Intn(4) {
		e.sequence()
	}
}

// takeOver announces that the driver needs the engine, and rewinds it.
func (e *contestedEngine) takeOver(announcement event.Event, to eth.L2BlockRef) {
	before := e.sequenced
	e.emit(announcement)
	e.rewind(to)
	e.emit(opengine.ForkchoiceUpdateEvent{UnsafeL2Head: to})
	e.Equal(before, e.sequenced, "the sequencer builds after %s", announcement)
}

func (e *contestedEngine) reset() {
	e.takeOver(rollup.ResetEvent{}, e.someBlock())
	e.forceReset()
}

// forceReset needs no announcement.
func (e *contestedEngine) forceReset() {
	e.rewind(e.someBlock())
	e.emit(opengine.EngineResetConfirmedEvent{LocalUnsafe: e.head()})
}

func (e *contestedEngine) deriveBlock() {
	parent := e.someBlock()
	announcements := []event.Event{derived(parent), opengine.BuildStartedEvent{Parent: parent, DerivedFrom: eth.L1BlockRef{Number: 5}}}
	e.takeOver(announcements[e.rng.Intn(2)], parent)
	switch e.rng.Intn(4) {
	case 0:
		e.extend()
		e.emit(opengine.PayloadSuccessEvent{Ref: e.head()})
	case 1: // the engine has the block already
		e.extend()
		e.emit(opengine.ForkchoiceUpdateEvent{UnsafeL2Head: e.head()})
	case 2:
		e.reset()
	case 3:
		e.forceReset()
	}
}

// report emits events that leave the engine's head alone.
func (e *contestedEngine) report() {
	for _, ev := range []event.Event{
		rollup.EngineTemporaryErrorEvent{Err: errors.New("L1 does not answer")},
		derive.DeriverL1StatusEvent{},
		opengine.LocalSafeUpdateEvent{Ref: e.someBlock()},
		opengine.ForkchoiceUpdateEvent{UnsafeL2Head: e.head()},
	} {
		e.False(e.state.observe(ev, e.now, time.Second), "%s costs the sequencer its block", ev)
	}
}

// However the two interleave, the sequencer adds no block while the driver uses the engine, and resumes when the driver is done.
func TestDriverStateUnderRandomEvents(t *testing.T) {
	for _, seed := range testflags.Seeds(200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			e := &contestedEngine{
				Assertions: require.New(t), rng: rand.New(rand.NewSource(seed)), now: start,
				state: driverState{running: true, active: true}, blocks: []eth.L2BlockRef{{Hash: common.Hash{1}}},
			}
			builds := func() bool {
				before := e.sequenced
				e.sequence()
				e.sequence()
				return e.sequenced > before
			}
			require.False(t, builds(), "before the driver has found its head")
			e.reset()
			jobs := []func(){e.reset, e.forceReset, e.deriveBlock, e.report}
			for range 100 {
				jobs[e.rng.Intn(len(jobs))]()
				if e.rng.Intn(2) == 0 {
					require.True(t, builds(), "the driver is idle, and the chain halts: %s", e.state.paused(e.now))
				}
			}
		})
	}
}
