package service

import (
	"context"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// withHandover lets a solo operator stop for a set.
func (sh *shared) withHandover(m rotation.Machine, permit *handover.Permit) (rotation.Machine, error) {
	dir := handover.Dir(sh.cfg.DataDir)
	if sh.cfg.LeaveSet {
		if err := dir.Leave(); err != nil {
			return nil, fmt.Errorf("--%s: %w", flags.LeaveSet.Name, err)
		}
	}
	return handover.Gate{Dir: dir, Heads: sh.deliveredHeads, Permit: permit, Waits: sh.reportWait, Clock: sh.clock, Log: sh.log}.Around(m), nil
}

// reportWait is handover.Gate.Waits.
func (sh *shared) reportWait(why string) {
	if sh.troubles.Report(trouble.HandOver, "", why) && why != "" {
		sh.log.Warn("Waiting for the set's other nodes", "reason", why)
	}
}

// restateLastBlocks runs at a node that has taken chains over, until the set's first slot.
func (sh *shared) restateLastBlocks(ctx context.Context) {
	if sh.cfg.Agreement.TakeOverFrom == "" {
		return
	}
	gate := handover.Gate{Dir: handover.Dir(sh.cfg.DataDir), Heads: sh.deliveredHeads}
	for sh.clock.SleepCtx(ctx, handover.PollInterval) == nil {
		if _, _, begun := sh.records.ledger.Last(); begun {
			return
		}
		if err := gate.Restate(); err != nil {
			sh.log.Warn("The last blocks cannot be stated for hand-over: restart op-node", "err", err)
			return
		}
	}
}

// deliveredHeads is handover.Gate.Heads.
func (sh *shared) deliveredHeads() handover.Blocks {
	heads := handover.Blocks{}
	for _, c := range sh.core.Status() {
		agreed, _, logged := sh.records.ledger.Head(c.Chain)
		undelivered := logged && c.Head.ID() != agreed
		sealDeferred := sh.records.ledger.Builds(c.Chain, c.Head.Hash) // its last block is confirmed, and not made yet
		settled := c.Reason.Ready() || c.Reason.Cause == chains.FewOperators
		if undelivered || sealDeferred || !settled {
			return nil
		}
		heads[c.Chain] = handover.Block{Number: c.Head.Number, Hash: c.Head.Hash, Time: c.Head.Time}
	}
	return heads
}

// checkTakenOver keeps a program that embeds the service from voting too early. The command op-node stands by instead.
func (sh *shared) checkTakenOver() error {
	a := &sh.cfg.Agreement
	if a.TakeOverFrom == "" {
		return nil
	}
	past, err := handover.Dir(sh.cfg.DataDir).Past(a.Operators.ID())
	if err != nil || past == handover.Joined {
		return err
	}
	return fmt.Errorf("--%s: this node has not taken the chains over, and would fork them: run it as the command op-node until then", flags.TakeOverFrom.Name)
}
