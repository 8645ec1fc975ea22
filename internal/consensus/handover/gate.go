package handover

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
)

// PollInterval is how often a node, or a command, that waits for the other looks at its files. The chains pause meanwhile.
const PollInterval = 50 * time.Millisecond

// Gate keeps a solo operator from beginning a slot while a stop is requested.
//
// admin_stopSequencer would not do. It stops one chain, possibly between two parts of a bundle.
type Gate struct {
	Dir Dir
	// Heads returns the chains' newest blocks. They are nil while a chain lacks one that the ledger has.
	Heads func() Blocks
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

// hold returns nil once no stop is requested.
func (g Gate) hold(ctx context.Context) error {
	for logged := false; ; logged = true {
		asked, err := read[request](g.Dir, stopFile)
		if asked == nil {
			return err
		}
		if !logged {
			g.Log.Warn("This operator has stopped sequencing for a hand-over: go on with op-shared-sequencer take-over, or hand-over --abandon")
		}
		if err := g.answer(*asked); err != nil {
			return err
		}
		if err := g.Clock.SleepCtx(ctx, PollInterval); err != nil {
			return err
		}
	}
}

// answer states the last blocks once, as soon as they are known.
func (g Gate) answer(asked request) error {
	answered, err := read[answer](g.Dir, lastFile)
	if err != nil || answered != nil && answered.request == asked {
		return err
	}
	heads := g.Heads()
	if heads == nil {
		return nil
	}
	return g.Dir.write(lastFile, answer{asked, heads})
}
