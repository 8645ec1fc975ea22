// Package rotation decides who leads and how operators agree on subblocks. Its
// subpackages are the ways to do that: solo for one operator, cometbft for a set of
// operators that need not trust each other.
package rotation

import (
	"context"
	"errors"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrPass says that this operator cannot propose now. The next leader has its turn at once.
// Propose wraps it with the reason.
var ErrPass = errors.New("the leader passes")

// Turn is a leader's right to propose one subblock.
type Turn struct {
	Height uint64         // place of the subblock in the agreement history, from 1
	Leader common.Address // the operator's signing address; zero for solo
}

// Agreed says how a subblock was agreed on.
type Agreed struct {
	Turn
	// Round is how many turns passed before that of the subblock's leader. Missed lists the
	// leaders of these turns in their order, each once.
	Round  int
	Missed []common.Address
	// Power is the leader's voting power at this height, and Total that of all operators.
	Power, Total uint64
}

// Witness is a Machine that receives how each subblock was agreed on, just before its Commit
// and in the same goroutine. A rotation with one operator does not call it. A machine that wraps the sequencer has to pass
// it on, or the sequencer takes each leader's word for the end of a bundle.
type Witness interface {
	Witness(a Agreed)
}

// Retrier is a Machine that learns when its operator's turn comes again at a height.
type Retrier interface {
	// Retry reports that this operator's subblock was not agreed on. It returns whether to propose that one again, if it is
	// still valid. Otherwise, and always from protocol version 2 on, the rotation calls Propose, which may open other chains.
	Retry(sub *sequence.Subblock) bool
}

// Rotation drives a Machine until it is stopped.
type Rotation interface {
	// Start begins to drive the machine. It returns at once.
	Start(ctx context.Context) error
	// Stop ends the rotation and waits for the call to the machine in progress, at
	// most until ctx ends.
	Stop(ctx context.Context) error
	// Schedule lists the next n turns, the first being that of the subblock that is
	// agreed on now. Later ones change when operators come, go, or fail to deliver.
	Schedule(n int) []Turn
}

// Machine is what a rotation drives: the sequencer. The rotation makes one call of
// Propose, Verify or Commit at a time. The other methods may be called at any time.
//
// Subblocks form one sequence. Propose and Verify are about the subblock after the one
// committed last. They may be called any number of times, with different subblocks, before
// one of them is committed. A subblock that is not committed leaves no trace.
type Machine interface {
	// Next waits until a subblock can be proposed here. It fails only when ctx ends. Only
	// rotations that can afford to wait call it.
	Next(ctx context.Context) error
	// Due is when the next subblock is to be proposed: the leader's call of Propose
	// returns about then. It is in the past while the set is late. ready is as for
	// Propose: every operator learns it from the votes of the others (vote extensions), so
	// all of them wait for the same chains.
	Due(ready []sequence.ChainID) time.Time
	// Lead says that this operator will propose the subblock after the newest one that
	// was verified or committed. The machine may begin to build it. Lead does not block.
	Lead(ready []sequence.ChainID)
	// Propose builds the next subblock. ready names the chains that a quorum of the
	// operators can build on, nil if that is not known. The other chains are left out after
	// their grace time. Errors: ErrPass, or whatever went wrong. After an error nothing is
	// left of the subblock.
	Propose(ctx context.Context, ready []sequence.ChainID) (*sequence.Subblock, error)
	// Verify runs a proposed subblock and checks everything that can be checked of it.
	// It returns nil if this operator agrees, and the reason if it does not. A subblock that
	// this operator has proposed or verified is not run again.
	Verify(ctx context.Context, sub *sequence.Subblock) error
	// Commit takes an agreed subblock, whether this operator verified it, refused it or never
	// saw it. After the last subblock of a slot, the slot is written to the disk with the
	// agreement and handed to the rollup nodes. The agreement is opaque here, and nil for the
	// other subblocks. A chain that cannot follow at the moment does not fail Commit: it
	// catches up by itself. After an error the process has to start again, and the subblock
	// is committed again.
	Commit(ctx context.Context, sub *sequence.Subblock, agreement []byte) error
	// Ready names the chains that this operator can build on, ascending.
	Ready() []sequence.ChainID
	// Agreed is the agreement of the newest slot on the disk. A rotation goes on from there
	// after a restart. nil if there is none.
	Agreed() []byte
	// SetChains names the chains that take part, from the next slot on. It is called before
	// Start, and when operators have agreed on a change. Chains that this operator is
	// not configured for are an error; the others are set nevertheless.
	SetChains(chains []sequence.ChainID) error
}
