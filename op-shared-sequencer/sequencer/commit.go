package sequencer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// verify runs a subblock that another operator proposed.
func (s *Sequencer) verify(ctx context.Context, p rotation.Proposed) error {
	sub, hash := p.Subblock, s.hashOf(p)
	s.mu.Lock()
	known := s.candidate != nil && s.candidate.Hash == hash
	s.forecasts.followed = s.forecasts.followed || !known // a stream that comes after its proposal is of no use
	s.mu.Unlock()
	if known {
		return nil
	}
	headStart := s.lockForProposal(ctx, sub)
	defer s.buildMu.Unlock()
	s.dropCandidate()
	c, err := s.check(ctx, sub, hash, headStart)
	headStart.Undo() // if the subblock was refused before it ran
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("%w: the round has ended before the check: %w", slots.ErrNotReady, ctx.Err())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused, s.refusal = hash, err
	if err != nil {
		s.countRefusal(err)
		return fmt.Errorf("subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
	}
	s.candidate = c
	return nil
}

// hashOf is a subblock's hash: known, when it is the one that was run last, or the rotation has told it.
func (s *Sequencer) hashOf(p rotation.Proposed) common.Hash {
	if known := s.known(p.Subblock); known != (common.Hash{}) {
		return known
	}
	if p.Hash != (common.Hash{}) {
		return p.Hash
	}
	return p.Subblock.Hash()
}

// known returns the hash of the subblock that was run last, and zero for any other.
func (s *Sequencer) known(sub *sequence.Subblock) common.Hash {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.candidate; c != nil && c.Subblock == sub {
		return c.Hash
	}
	return common.Hash{}
}

// check checks that a subblock follows what is agreed, and has it run. headStart may be nil.
func (s *Sequencer) check(ctx context.Context, sub *sequence.Subblock, hash common.Hash, headStart *slots.HeadStart) (*slots.Candidate, error) {
	if err := sub.Check(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	current, last := s.current, s.lastCommitted
	s.mu.Unlock()
	if sub.Parent != last {
		return nil, fmt.Errorf("%w: it follows %s, agreed is %s", slots.ErrOutOfPlace, sub.Parent, last)
	}
	// A seal is taken at any index: operators with a higher setting may have agreed on more subblocks.
	if most := s.Rules().Subblocks; sub.Index >= uint64(most-1) && !sub.Last() {
		return nil, fmt.Errorf("%w: a slot has at most %d subblocks and the last one seals it: operators need the same subblocks-per-slot", slots.ErrOutOfPlace, most)
	}
	if sub.Index > 0 {
		if err := continues(current, sub); err != nil {
			return nil, err
		}
	} else if current != nil && current.Void(ctx) == "" {
		return nil, fmt.Errorf("%w: slot %d is not sealed yet", slots.ErrOutOfPlace, current.Time)
	}
	if s.beside.takes(sub) {
		return s.beside.check(ctx, sub, hash, s.spareUntil())
	}
	return headStart.Check(ctx, s.slots, current, sub, hash)
}

// continues says whether a subblock is the next one of the slot under construction.
func continues(current *slots.Slot, sub *sequence.Subblock) error {
	if current == nil || current.Time != sub.Slot || current.Next() != sub.Index {
		return fmt.Errorf("%w: no slot %d with %d subblocks is under construction", slots.ErrOutOfPlace, sub.Slot, sub.Index)
	}
	return nil
}

// Agreed is the agreement of the newest durable slot.
func (s *Sequencer) Agreed() []byte {
	a, err := s.ledger.Agreement()
	if err != nil {
		s.fatal(fmt.Errorf("reading the newest agreement of the ledger: %w", err))
	}
	return a
}

// commit takes an agreed subblock.
func (s *Sequencer) commit(ctx context.Context, in rotation.Committed) error {
	sub, hash, began := in.Subblock, s.hashOf(in.Proposed), s.clock.Now()
	if err := s.commitEndings(sub, hash, in.How); err != nil {
		return fmt.Errorf("committing subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
	}
	if err := s.commitLane(sub, hash); err != nil {
		return fmt.Errorf("committing subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
	}
	idle := s.lane.Idle(sub)
	s.mu.Lock()
	s.voted, s.leads = in.How.Height > 0, false
	s.forecasts.followed = s.forecasts.followed || s.forecasts.base != hash
	c, d, refusal := s.candidate, s.draft, s.refusal
	if s.refused != hash {
		refusal = nil
	}
	var replaced *slots.Slot // that the subblock takes the place of
	if sub.Index == 0 {
		replaced = s.current
	}
	verified := c != nil && c.Hash == hash
	drafts := false // whether the draft goes on
	if verified && replaced == nil && d != nil {
		builtOnIt := d.base == hash && !sub.Last()
		soloAndApart := c.Beside() && !s.voted && idle
		drafts = builtOnIt || soloAndApart
	}
	s.mu.Unlock()
	if !drafts {
		s.lockBuild()
		defer s.buildMu.Unlock()
	}
	if replaced != nil {
		s.metrics.SlotAbandoned()
		replaced.Abandon(ctx)
	}
	if !verified {
		s.metrics.SubblockUnverified()
		var err error
		if c, err = s.unverified(sub, hash); err != nil {
			return fmt.Errorf("committing subblock %d of slot %d: %w", sub.Index, sub.Slot, err)
		}
	}
	defer s.beside.committed(sub, c.Beside())
	s.committed(c, in.How, began)
	if !sub.Last() {
		c.Announce()
	} else if err := s.finish(ctx, c, in.Agreement); err != nil {
		return err
	}
	s.attendance.agreed(sub, refusal)
	return nil
}

// commitLane gives an agreed subblock to the lane.
func (s *Sequencer) commitLane(sub *sequence.Subblock, hash common.Hash) error {
	var why lane.Failures
	s.mu.Lock()
	if c := s.candidate; c != nil && c.Hash == hash {
		why = c.Failures
	}
	s.mu.Unlock()
	if err := s.lane.Commit(sub, hash, why); err != nil {
		return err
	}
	if after := s.lane.State(); sub.Lane != nil || after != nil && after.Run != nil {
		s.run(func() { s.lane.Vote() }) // its shares are ready then, when the next vote needs them
	}
	return nil
}

// unverified makes a candidate of a subblock that was agreed without this operator, or against
// its vote.
func (s *Sequencer) unverified(sub *sequence.Subblock, hash common.Hash) (*slots.Candidate, error) {
	s.dropCandidate()
	s.mu.Lock()
	current := s.current
	s.mu.Unlock()
	if sub.Index > 0 {
		if err := continues(current, sub); err != nil {
			return nil, err
		}
	}
	return slots.Unverified(s.slots, current, sub, hash), nil
}

// committed makes the candidate the newest of what is agreed.
func (s *Sequencer) committed(c *slots.Candidate, how rotation.Agreed, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.Commit(how, at)
	if d := s.draft; d != nil && c.Beside() && d.base == s.lastCommitted {
		d.base = c.Hash
	}
	s.candidate, s.lastCommitted = nil, c.Hash
	if s.advance == c.Hash {
		s.advance = common.Hash{}
	}
	s.current = c.Slot()
	if c.Subblock.Last() {
		s.current = nil
	}
}

// lost takes back what was noted of a slot that could not be made durable.
func (s *Sequencer) lost(sl *slots.Slot, err error) {
	if errors.Is(err, ledger.ErrBroken) {
		s.fatal(err) // whether the slot is in it shows when it is opened again
	}
	s.mu.Lock()
	s.lastCommitted = sl.Base()
	s.mu.Unlock()
	s.lane.Lost(sl.Base())
	if s.observer != nil {
		s.observer.SlotFailed(sl.Time, err)
	}
}

// After how many slots the ledger notes what of the chains is final and safe: each note costs a synced write.
const (
	finalEvery = 32
	pruneEvery = 256
)

// finish stores, delivers and reports the slot that a committed candidate seals.
func (s *Sequencer) finish(ctx context.Context, c *slots.Candidate, agreement []byte) error {
	sl := c.Slot()
	if err := c.Finish(ctx, agreement); err != nil {
		s.lost(sl, err)
		return err
	}
	s.lane.Stored()
	if n := sl.Height(); n%finalEvery == 0 {
		prune := n%pruneEvery == 0
		s.run(func() { // the next slot does not wait for it
			for _, c := range s.attendance.chains {
				c.Tidy(prune, s.cfg.Retention)
			}
		})
	}
	report := sl.Report()
	s.origins.sealed(&report)
	if s.observer != nil {
		s.observer.SlotSealed(report)
	}
	return nil
}
