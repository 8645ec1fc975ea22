package agreed

import (
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Operators with other limits than these disagree.
const (
	// MaxSubblockBytes bounds an encoded signed subblock.
	MaxSubblockBytes = 16 << 20
	// MaxCarried is how many transactions follow a subblock: approvals of changes, and an update.
	MaxCarried = 16
	// maxBlockBytes has room for a subblock, what it carries, a commit of the largest set, and evidence.
	maxBlockBytes = 18 << 20
)

// ConsensusParams are CometBFT's. They never change while a set runs. extended: votes have extensions.
func ConsensusParams(extended bool) *types.ConsensusParams {
	params := types.DefaultConsensusParams()
	params.Block.MaxBytes = maxBlockBytes
	if extended {
		params.ABCI.VoteExtensionsEnableHeight = 1
	}
	return params
}

// Reasons of a Rejection, as metrics name them.
const (
	RejectMalformed = "malformed"
	RejectHeight    = "height"
	RejectLeader    = "leader"
	RejectChange    = "change"
	RejectVerify    = "verify"
	RejectTime      = "time" // its leader owes time, or its check outlasts the round
)

// Rejection says why an operator does not vote for a block.
type Rejection struct {
	Reason string
	Err    error
}

// Reject makes a Rejection.
func Reject(reason, format string, args ...any) *Rejection {
	return &Rejection{reason, fmt.Errorf(format, args...)}
}

// Check says why a block cannot be that of the next height in a round, nil if it can. Two things are left to the voter: to run
// the subblock, and to compare the update, if there is one, with L1.
func (s *State) Check(b *Block, round int32) (*operators.Update, *Rejection) {
	signed := b.Signed
	switch {
	case len(b.Carried) > MaxCarried:
		return nil, Reject(RejectMalformed, "%d changes, at most %d", len(b.Carried), MaxCarried)
	case !s.Leads(b.Creator, b.Leader):
		return nil, Reject(RejectLeader, "the subblock is signed by %s, who did not propose it", b.Leader)
	case signed.Height != s.Height+1:
		return nil, Reject(RejectHeight, "the subblock is signed for height %d", signed.Height)
	case signed.Subblock.Protocol() != s.NextVersion():
		return nil, Reject(RejectMalformed, "the subblock has protocol version %d, the set is at %d", signed.Subblock.Protocol(), s.NextVersion())
	case s.NextVersion() >= protocol.V2 && signed.Round != uint64(round): // or a leader could sign two in one turn, and leave no evidence
		return nil, Reject(RejectHeight, "the subblock is signed for round %d, this is round %d", signed.Round, round)
	}
	with, err := readCarried(b.Carried, signed.Subblock.Last())
	if err == nil {
		err = errors.Join(with.apply(s.Set.Clone(), signed.Height, signed)...)
	}
	if err != nil {
		return nil, &Rejection{RejectChange, err}
	}
	return with.update, nil
}
