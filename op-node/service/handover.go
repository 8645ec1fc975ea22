package service

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
)

// withHandover lets a solo operator stop for a set.
func (sh *shared) withHandover(m rotation.Machine) (rotation.Machine, error) {
	dir := handover.Dir(sh.cfg.DataDir)
	if sh.cfg.LeaveSet {
		if err := dir.Leave(); err != nil {
			return nil, fmt.Errorf("--%s: %w", flags.LeaveSet.Name, err)
		}
	}
	return handover.Gate{Dir: dir, Heads: sh.deliveredHeads, Clock: sh.clock, Log: sh.log}.Around(m), nil
}

// deliveredHeads is handover.Gate.Heads.
func (sh *shared) deliveredHeads() handover.Blocks {
	heads := handover.Blocks{}
	for _, c := range sh.core.Status() {
		agreed, _, _ := sh.records.ledger.Head(c.Chain)
		sealDeferred := sh.records.ledger.Builds(c.Chain, agreed.Hash) // its last block is confirmed, and not made yet
		if c.Head.ID() != agreed || sealDeferred || !c.Reason.Ready() {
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
