package operators

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrUnratified says that an amendment lacks approvals.
var ErrUnratified = errors.New("too few operators have approved it")

// Amendment is the content of a change of the kind Amend. Its approvals are not agreed on one by one, because a program
// that does not know them would go on with another state. They come all at once, as a Ratification, which it cannot decode.
type Amendment struct {
	// Revision is 1 more than the set's. An amendment that another has overtaken cannot undo that one.
	Revision uint64          `json:"revision"`
	Params   protocol.Params `json:"parameters"`
	// Force lets a quorum raise the version. Operators whose programs do not speak it stop.
	Force bool `json:"force"`
}

// Ratification is an amendment with all the approvals that it needs.
type Ratification struct {
	Change     Change
	Signatures []Signature // ascending by signer
}

// Check says whether the ratification is well formed: everything that does not need the set.
func (r *Ratification) Check() error {
	if r.Change.Kind != Amend || len(r.Signatures) == 0 || len(r.Signatures) > MaxOperators {
		return fmt.Errorf("%w ratification: %s with %d approvals, expected %s with 1 to %d", ErrMalformed, r.Change.Kind, len(r.Signatures), Amend, MaxOperators)
	}
	for i := range r.Signatures {
		if err := r.Signatures[i].Check(); err != nil {
			return err
		}
	}
	return r.Change.Check()
}

// Params returns the agreed parameters. A set at version 1 has none but its version.
func (s *Set) Params() protocol.Params {
	if !s.params.Agreed() {
		return protocol.Params{Version: protocol.V1}
	}
	return s.params
}

// Revision is how many amendments have come into force.
func (s *Set) Revision() uint64 { return s.revision }

// CanAmend says why an amendment cannot come into force at the end of a slot, whoever approves it.
func (s *Set) CanAmend(c *Change, slot sequence.Slot) error {
	if err := s.checkExpiry(c, slot); err != nil {
		return err
	}
	switch a := &c.Amendment; {
	case a.Revision != s.revision+1:
		return fmt.Errorf("%w: it is revision %d of the parameters, the next one is %d: propose it again", ErrNotApplicable, a.Revision, s.revision+1)
	case a.Params.Version < s.params.Version:
		return fmt.Errorf("%w: the set is at protocol version %d, and cannot go back", ErrNotApplicable, s.params.Version)
	case a.Params == s.params:
		return fmt.Errorf("%w: these are its parameters already", ErrNotApplicable)
	}
	return nil
}

// NeedsAll says whether every operator has to approve an amendment. Otherwise a quorum has to.
func (s *Set) NeedsAll(a *Amendment) bool { return a.Params.Version > s.Params().Version && !a.Force }

// Needed is the power that has to approve an amendment.
func (s *Set) Needed(a *Amendment) uint64 {
	if s.NeedsAll(a) {
		return s.TotalPower()
	}
	return s.quorum()
}

// Ratify puts an amendment into force. It is called when its slot has been sealed, before Boundary. After an error nothing
// has changed.
func (s *Set) Ratify(r *Ratification, slot sequence.Slot) error {
	if err := r.Check(); err != nil {
		return err
	}
	var signers []common.Address
	for _, signature := range r.Signatures {
		_, signer, err := s.check(&SignedChange{r.Change, signature}, slot)
		if err != nil {
			return err
		}
		if len(signers) > 0 && signers[len(signers)-1].Cmp(signer) >= 0 {
			return fmt.Errorf("%w ratification: its approvals are not ascending by signer", ErrMalformed)
		}
		signers = append(signers, signer)
	}
	a := &r.Change.Amendment
	if power := s.powerOf(signers); power < s.Needed(a) {
		return fmt.Errorf("change of the set (%s) in slot %d: %w: power %d, expected %d", &r.Change, slot, ErrUnratified, power, s.Needed(a))
	}
	moves := a.Params.Registry != s.params.Registry
	s.params = a.Params
	s.revision = a.Revision
	if moves {
		s.changeRegistry()
	}
	return nil
}
