package sequence

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// Lane is what a subblock has about encrypted bundles. Package lane has the rules. The first subblock with one starts
// the lane: versions that do not know it cannot read that subblock.
type Lane struct {
	Opened []Opened // in the order in which they were listed
	// Verdicts has one for each bundle that is open and waits, in that order too. The steps begin with those that ran.
	Verdicts []Verdict
	Listed   [][]byte // envelopes, which get their place now
	Keygen   [][]byte // messages of operators who make a key
}

// Opened has the shares that decrypt an envelope.
type Opened struct {
	Envelope common.Hash
	Shares   []threshold.Share
}

// Verdict says what came of a decrypted bundle at its place.
type Verdict struct {
	Kind VerdictKind
	// Relays are the leader's transactions for the relay steps of a bundle that was rolled back. With them every operator
	// makes the same attempt.
	Relays [][]byte
	// Paid is the gas that the transactions of the envelope's sender have used, in a bundle that ran. It earns the sender
	// credit. Protocol version 1 does not state it.
	Paid uint64 `rlp:"optional"`
}

// VerdictKind is one of the constants below.
type VerdictKind uint8

const (
	// Ran: the bundle is in the steps.
	Ran VerdictKind = iota + 1
	// Failed: it fails at its place, for every operator.
	Failed
	// Declined: the leader cannot run it, for a reason of its own. It ends as one that failed.
	Declined
	// NoRoom: a block is full. The bundle waits, and nothing runs on its chains after it in this subblock.
	NoRoom
	// NoBlocks: its chains have no blocks in this slot that can take it together. It waits.
	NoBlocks
)

func (k VerdictKind) String() string {
	return [...]string{"none", "ran", "failed", "declined", "no room", "no blocks", "unknown"}[min(k, NoBlocks+1)]
}

// Position names a subblock. The zero value is none.
type Position struct {
	Slot  Slot
	Index uint64
}

// Position returns the subblock's.
func (s *Subblock) Position() Position { return Position{s.Slot, s.Index} }

// Decrypted returns how many steps at the beginning are of decrypted bundles.
func (s *Subblock) Decrypted() (steps int) {
	if s.Lane == nil {
		return 0
	}
	for _, v := range s.Lane.Verdicts {
		if v.Kind == Ran && steps < len(s.Steps) {
			steps += len(FirstBundle(s.Steps[steps:]))
		}
	}
	return steps
}
