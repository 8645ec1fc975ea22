package governance

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxWaitingPerSigner is how many approvals of one operator wait to be agreed on.
const maxWaitingPerSigner = 64

// changePool has the approvals of changes that wait to be agreed on.
type changePool struct {
	mu      sync.Mutex
	set     *operators.Set
	waiting []waitingChange
}

type waitingChange struct {
	*operators.SignedChange
	hash   common.Hash
	signer common.Address
}

func newChangePool(set *operators.Set) *changePool {
	return &changePool{set: set.Clone()}
}

// add takes an approval that is valid in a slot. Errors wrap gossip.ErrKnown, or the set's.
func (p *changePool) add(c *operators.SignedChange, slot sequence.Slot) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	hash := c.Hash()
	if slices.ContainsFunc(p.waiting, func(w waitingChange) bool { return w.hash == hash }) {
		return fmt.Errorf("%w: the approval waits", gossip.ErrKnown)
	}
	if err := p.set.Check(c, slot); err != nil {
		return err
	}
	signer, err := c.Signer(p.set.ID())
	if err != nil {
		return err
	}
	mine := 0
	for _, w := range p.waiting {
		if w.signer == signer {
			mine++
		}
	}
	if mine >= maxWaitingPerSigner {
		return fmt.Errorf("%w: %d approvals of %s wait already", operators.ErrLimit, mine, signer)
	}
	p.waiting = append(p.waiting, waitingChange{c, hash, signer})
	return nil
}

// valid returns the approvals that a block of a slot can carry, in their order, at most n.
func (p *changePool) valid(set *operators.Set, slot sequence.Slot, n int) []*operators.SignedChange {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []*operators.SignedChange
	if len(p.waiting) == 0 {
		return nil
	}
	after := set.Clone()
	for _, w := range p.waiting {
		if len(out) == n {
			break
		}
		if after.Apply(w.SignedChange, slot) == nil {
			out = append(out, w.SignedChange)
		}
	}
	return out
}

// committed drops the approvals that were agreed on, and those that the set refuses now.
func (p *changePool) committed(set *operators.Set, agreed []*operators.SignedChange) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.set = set // the set of a state is never changed
	if len(p.waiting) == 0 {
		return
	}
	done := map[common.Hash]bool{}
	for _, c := range agreed {
		done[c.Hash()] = true
	}
	p.waiting = slices.DeleteFunc(p.waiting, func(w waitingChange) bool {
		// An approval that is early, or over a limit, may fit later, until it expires.
		err := set.Check(w.SignedChange, w.Change.Expiry)
		return done[w.hash] || err != nil && !errors.Is(err, operators.ErrLimit)
	})
}

// all returns the approvals that wait, encoded.
func (p *changePool) all() [][]byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make([][]byte, 0, len(p.waiting))
	for _, w := range p.waiting {
		out = append(out, w.Encode())
	}
	return out
}
