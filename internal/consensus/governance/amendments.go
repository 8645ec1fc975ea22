package governance

import (
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxAmendmentsPerSigner is of how many amendments one operator's approvals wait.
const maxAmendmentsPerSigner = 16

// amendmentPool collects approvals of amendments until a leader has enough of them. They are on no disk: a node that
// restarts gets them from its peers.
type amendmentPool struct {
	mu      sync.Mutex
	waiting []waitingChange // by arrival
}

// Amendment is a change of the parameters that waits.
type Amendment struct {
	operators.Proposal
	Unapproved, Unready []operators.Operator

	signatures []operators.Signature // of Approvals
}

// add takes an approval that is valid in a slot. Errors wrap gossip.ErrKnown, or the set's.
func (p *amendmentPool) add(set *operators.Set, c *operators.SignedChange, slot sequence.Slot) error {
	if err := set.Check(c, slot); err != nil {
		return err
	}
	signer, err := c.Signer(set.ID())
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	mine := 0
	for _, w := range p.waiting {
		if w.signer != signer {
			continue
		}
		if w.Change == c.Change {
			return fmt.Errorf("%w: the approval waits", gossip.ErrKnown)
		}
		mine++
	}
	if mine >= maxAmendmentsPerSigner {
		return fmt.Errorf("%w: %s has approved %d amendments that wait: let one come into force, or expire", operators.ErrLimit, signer, mine)
	}
	p.waiting = append(p.waiting, waitingChange{SignedChange: c, signer: signer})
	return nil
}

// prune drops the approvals that cannot count any more.
func (p *amendmentPool) prune(set *operators.Set) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = slices.DeleteFunc(p.waiting, func(w waitingChange) bool { return !stillCounts(w, set) })
}

func stillCounts(w waitingChange, set *operators.Set) bool {
	_, member := set.Operator(w.signer)
	return member && set.CanAmend(&w.Change, w.Change.Expiry) == nil
}

func (p *amendmentPool) all() []waitingChange {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.waiting)
}

// messages returns the approvals as gossip.
func (p *amendmentPool) messages() (msgs [][]byte) {
	for _, w := range p.all() {
		msgs = append(msgs, w.Encode())
	}
	return msgs
}

// list returns the amendments that can still come into force, oldest first.
func (p *amendmentPool) list(set *operators.Set, heard func() Announcements) (out []Amendment) {
	approvals := map[operators.Change]map[common.Address]operators.Signature{}
	for _, w := range p.all() {
		if !stillCounts(w, set) {
			continue
		}
		if approvals[w.Change] == nil {
			approvals[w.Change] = map[common.Address]operators.Signature{}
			out = append(out, Amendment{Proposal: operators.Proposal{Change: w.Change, ID: w.ID(), Proposer: w.signer, Needed: set.Needed(&w.Change.Amendment)}})
		}
		approvals[w.Change][w.signer] = w.Signature
	}
	if len(out) == 0 {
		return nil
	}
	announced := heard()
	for i := range out {
		out[i].count(set, approvals[out[i].Change], announced)
	}
	return out
}

func (a *Amendment) count(set *operators.Set, approvals map[common.Address]operators.Signature, heard Announcements) {
	all := set.NeedsAll(&a.Change.Amendment)
	for _, o := range set.Operators() {
		if signature, ok := approvals[o.Address]; ok {
			a.Approvals = append(a.Approvals, o.Address)
			a.signatures = append(a.signatures, signature)
			a.Power += o.Power
		} else if all {
			a.Unapproved = append(a.Unapproved, o)
		}
		// An operator may have gone back to its old program since it approved.
		if all && heard[o.Address].Newest < a.Change.Amendment.Params.Version {
			a.Unready = append(a.Unready, o)
		}
	}
}

// ratify returns what a leader adds to the subblock that seals a slot, nil if no amendment is due.
func (p *amendmentPool) ratify(set *operators.Set, slot sequence.Slot, heard func() Announcements) *operators.Ratification {
	for _, a := range p.list(set, heard) {
		if a.Power >= a.Needed && len(a.Unready) == 0 && set.CanAmend(&a.Change, slot) == nil {
			return &operators.Ratification{Change: a.Change, Signatures: a.signatures}
		}
	}
	return nil
}
