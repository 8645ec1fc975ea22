// Package governance owns what waits to change the set: approvals of changes and of amendments, the registry's entries, and
// claims of seats. It gossips them, and puts them into this operator's blocks.
package governance

import (
	"errors"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Announcements are those of the operators that are connected, and this one's.
type Announcements = map[common.Address]protocol.Announcement

// Config of a Pool.
type Config struct {
	State     func() *agreed.State
	Registry  Registry
	Announced func() Announcements
	Broadcast func(kind gossip.Kind, data []byte) error
	Now       func() time.Time
}

// Pool is safe for concurrent use, except that Carry and Due must not overlap.
type Pool struct {
	cfg        Config
	changes    *changePool
	amendments amendmentPool
	claims     claimPool
	entryPause entryPause
}

// New makes an empty pool for a node that goes on after a state.
func New(cfg Config, s *agreed.State) *Pool {
	cfg.Registry.Follow(s.Set.Params().Registry, s.Set.Taken())
	return &Pool{cfg: cfg, changes: newChangePool(s.Set)}
}

// Rows are those of approvals and claims. Amendments are repeated: a peer that was behind could not take them the first time.
func (p *Pool) Rows() []gossip.Row {
	approvals := func(kind gossip.Kind) func(p2p.Peer, []byte) error {
		return func(_ p2p.Peer, data []byte) error { return p.takeApproval(kind, data) }
	}
	return []gossip.Row{
		{Kind: gossip.Change, Flooded: true, Public: true, Handle: approvals(gossip.Change), Welcome: p.changes.all},
		{Kind: gossip.Amendment, Flooded: true, Public: true, Handle: approvals(gossip.Amendment), Welcome: p.amendments.messages, Repeated: true},
		{Kind: gossip.Claim, Flooded: true, Public: true, Handle: gossip.Content(p.takeClaim)},
	}
}

func (p *Pool) takeApproval(kind gossip.Kind, data []byte) error {
	c, err := operators.DecodeSignedChange(data)
	switch {
	case err != nil && kind == gossip.Amendment: // it may have the parameters of a later version
		return fmt.Errorf("%w: %w", gossip.ErrNotNow, err)
	case err != nil:
		return fmt.Errorf("%w: %w", gossip.ErrGarbage, err)
	case kindOf(c) != kind: // older programs would disconnect this node for passing it on
		return fmt.Errorf("%w: a change of the kind %s in a message of kind %d", gossip.ErrGarbage, c.Change.Kind, kind)
	}
	err = p.add(c)
	for _, faultless := range []error{operators.ErrDuplicate, operators.ErrEnded, operators.ErrExpiry, operators.ErrNotApplicable, operators.ErrLimit} {
		if errors.Is(err, faultless) {
			return fmt.Errorf("%w: %w", gossip.ErrNotNow, err)
		}
	}
	return err
}

// kindOf returns the kind of message that carries an approval.
func kindOf(c *operators.SignedChange) gossip.Kind {
	if c.Change.Kind == operators.Amend {
		return gossip.Amendment
	}
	return gossip.Change
}

// slotLead bounds how far the slot that a proposer counts an expiry from is ahead of this node's clock.
const slotLead = time.Minute

// add takes an approval that is valid in any slot up to the present. The set's own slot is the last sealed one, which is
// behind the proposer's, and zero in a new set. A leader checks again, with its block's slot.
func (p *Pool) add(c *operators.SignedChange) error {
	set, present := p.cfg.State().Set, sequence.Slot(p.cfg.Now().Add(slotLead).Unix())
	slot := max(set.Slot(), min(present, c.Change.Expiry))
	if c.Change.Kind == operators.Amend {
		return p.amendments.add(set, c, slot)
	}
	return p.changes.add(c, slot)
}

// Submit takes an approval, and sends it to the peers. Errors: those of operators.Set, and gossip.ErrKnown.
func (p *Pool) Submit(c *operators.SignedChange) error {
	if err := p.add(c); err != nil {
		return err
	}
	return p.cfg.Broadcast(kindOf(c), c.Encode())
}

// Amendments returns those that wait, oldest first.
func (p *Pool) Amendments(set *operators.Set, heard Announcements) []Amendment {
	return p.amendments.list(set, func() Announcements { return heard })
}

// Due says whether something waits that only a sealing subblock can carry.
func (p *Pool) Due(s *agreed.State) bool {
	return p.amendments.ratify(s.Set, s.Set.Slot(), p.cfg.Announced) != nil || p.update(s, 0) != nil
}

// Ratification returns what this operator adds to a subblock that seals a slot, nil if no amendment is due.
func (p *Pool) Ratification(s *agreed.State, slot sequence.Slot) *operators.Ratification {
	return p.amendments.ratify(s.Set, slot, p.cfg.Announced)
}

// Carry returns the transactions that follow this operator's subblock in a round. Every block has room for them.
func (p *Pool) Carry(s *agreed.State, sub *sequence.Subblock, round int32) (txs [][]byte) {
	if sub.Last() {
		if u := p.update(s, round); u != nil {
			txs = append(txs, u.Encode())
			if len(u.Entries) > 0 {
				p.entryPause.proposed(s)
			}
		}
	}
	for _, c := range p.changes.valid(s.Set, sub.Slot, agreed.MaxCarried-len(txs)) {
		txs = append(txs, c.Encode())
	}
	return txs
}

// Advance drops what a block has carried, or has made void. s is the state after it.
func (p *Pool) Advance(s *agreed.State, b *agreed.Block, e *agreed.Effects) {
	p.changes.committed(s.Set, e.Approvals)
	p.amendments.prune(s.Set)
	if b.Signed.Subblock.Last() {
		p.cfg.Registry.Follow(s.Set.Params().Registry, s.Set.Taken())
		p.claims.prune(s)
	}
}
