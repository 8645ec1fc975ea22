package cometbft

import (
	"fmt"

	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Height says how a subblock was agreed on, as far as its votes in a ledger prove it.
type Height struct {
	Height uint64
	Leader common.Address // who signed the subblock
	Name   string         // of the leader
	// Round is how many turns passed before the leader's. Missed lists who had them, each once.
	Round  int
	Missed []common.Address
	// Voted is the power that voted for the subblock, of all Power.
	Voted, Power uint64
	// Unproven says why some or all of this could not be checked. Empty: all was checked.
	Unproven string
	// Wrong lists what is not valid.
	Wrong []error
	// Params were in force. They are zero if the ledger does not show them.
	Params protocol.Params
}

// Auditor checks the agreement of slots, in the order of a ledger. If a ledger does not begin with the
// first slot of all, the auditor trusts the set of operators in its first slot.
type Auditor struct{ core agreed.Auditor }

// NewAuditor makes an auditor for a set. Without a genesis it accepts any set.
func NewAuditor(g *operators.Genesis) *Auditor { return &Auditor{*agreed.NewAuditor(g)} }

// Slot checks the agreement of a slot's subblocks. It returns an error if it cannot read the agreement.
func (a *Auditor) Slot(subs []*sequence.Subblock, agreement []byte) (heights []Height, _ error) {
	found, err := a.core.Slot(subs, agreement)
	for _, h := range found {
		heights = append(heights, Height(h))
	}
	return heights, err
}

// Agreement is what the ledger has of the agreement on a slot.
type Agreement struct {
	Height  uint64 // of the slot's last subblock
	AppHash common.Hash
	Set     *operators.Set
	Votes   []*types.Commit // of the slot's heights in their order
}

// DecodeAgreement reads the agreement of a slot. It does not check the votes.
func DecodeAgreement(data []byte) (*Agreement, error) {
	s, votes, err := agreed.Decode(data)
	if err != nil {
		return nil, err
	}
	a := &Agreement{Height: s.Height, AppHash: s.Hash, Set: s.Set}
	for _, v := range votes {
		c, _, err := agreed.ParseVotes(v)
		if err != nil {
			return nil, fmt.Errorf("agreement of height %d: %w", s.Height, err)
		}
		a.Votes = append(a.Votes, c)
	}
	return a, nil
}
