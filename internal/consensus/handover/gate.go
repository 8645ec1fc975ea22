package handover

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
)

// PollInterval is how often a node, or a command, that waits for the other looks at its files. The chains pause meanwhile.
const PollInterval = 50 * time.Millisecond

// AskInterval is the pause of a node that waits for its peers. Each try dials them all.
const AskInterval = time.Second

// Gate keeps a solo operator from beginning a slot while a stop is requested, or while it lacks its Permit.
//
// admin_stopSequencer would not do. It stops one chain, possibly between two parts of a bundle.
type Gate struct {
	Dir Dir
	// Heads returns the chains' newest blocks. They are nil while a chain lacks one that the ledger has.
	Heads func() Blocks
	// Permit is nil if the operator has no settings of a set.
	Permit *Permit
	// Waits is told why the Permit is missing, as a sentence that everybody may read. Empty: it is not.
	Waits func(why string)
	Clock clock.Clock
	Log   log.Logger
}

// Around returns the machine that the rotation is to drive.
func (g Gate) Around(m rotation.Machine) rotation.Machine { return gatedMachine{m, g} }

type gatedMachine struct {
	rotation.Machine
	gate Gate
}

func (m gatedMachine) Driven(rotation.Machine) rotation.Driven {
	return &gated{Driven: rotation.Adapt(m.Machine), gate: m.gate}
}

// gated is called by the rotation's one goroutine.
type gated struct {
	rotation.Driven
	gate     Gate
	slotOpen bool
}

func (g *gated) Next(ctx context.Context) error {
	if !g.slotOpen {
		if err := g.gate.hold(ctx); err != nil {
			return err
		}
	}
	return g.Driven.Next(ctx)
}

func (g *gated) Commit(ctx context.Context, c rotation.Committed) error {
	err := g.Driven.Commit(ctx, c)
	if err == nil {
		g.slotOpen = !c.Subblock.Last()
	}
	return err
}

// verdict is what the gate says at one moment.
type verdict int

const (
	open verdict = iota + 1
	stopped
	unpermitted
)

// hold returns nil once the gate is open.
func (g Gate) hold(ctx context.Context) error {
	var before verdict
	for {
		now, err := g.look(ctx)
		if err != nil || now == open {
			return err
		}
		pause := PollInterval
		if now == unpermitted {
			pause = AskInterval
		}
		if now == stopped && before != stopped {
			g.Log.Warn("This operator has stopped sequencing for a hand-over: go on with op-shared-sequencer take-over, or hand-over --abandon")
		}
		before = now
		if err := g.Clock.SleepCtx(ctx, pause); err != nil {
			return err
		}
	}
}

// look asks for no Permit during a stop, as that would void the hand-over.
func (g Gate) look(ctx context.Context) (verdict, error) {
	asked, err := read[request](g.Dir, stopFile)
	switch {
	case err != nil:
		return 0, err
	case asked != nil:
		if g.Permit != nil {
			g.Waits("")
		}
		return stopped, g.answer(*asked)
	case g.Permit == nil:
		return open, nil
	}
	err = g.Permit.obtain(ctx)
	if err == nil {
		g.Waits("")
		return open, nil
	}
	if why, refused := errors.AsType[refusal](err); refused {
		g.Waits("this operator does not sequence: " + why.Error())
		return unpermitted, nil
	}
	g.Waits("this operator does not sequence: it cannot ask its peers whether its set has taken the chains over. op-node's log says why")
	return 0, err
}

// Restate keeps the last blocks up to date at a first operator that has joined a set which has no block yet. If L1 removes
// them meanwhile, the other nodes need a new hand-over.
func (g Gate) Restate() error {
	asked, err := read[request](g.Dir, stopFile)
	if asked == nil {
		return err
	}
	return g.answer(*asked)
}

// answer states the last blocks as soon as they are known, and again if L1 changes them.
func (g Gate) answer(asked request) error {
	heads := g.Heads()
	if heads == nil {
		return nil
	}
	answered, err := read[answer](g.Dir, lastFile)
	if err != nil {
		return err
	}
	if answered != nil && answered.request == asked && maps.Equal(answered.Blocks, heads) {
		return nil
	}
	return g.Dir.write(lastFile, answer{asked, heads})
}
