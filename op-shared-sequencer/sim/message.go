package sim

import (
	"encoding/binary"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim/voting"
)

// value is what operators vote on: a block with an encoded subblock, as its leader signed it. The block is empty if the
// leader passes.
type value struct {
	id     common.Hash
	leader int
	height uint64
	round  int // that it is signed for, from protocol version 2 on
	raw    []byte
}

func newValue(leader int, height uint64, raw []byte) *value {
	return &value{id: crypto.Keccak256Hash(binary.BigEndian.AppendUint64([]byte{byte(leader)}, height), raw), leader: leader, height: height, raw: raw}
}

// signedFor returns the value with a signature for a round.
func (v *value) signedFor(round int) *value {
	if round == 0 {
		return v
	}
	signed := *v
	signed.round = round
	signed.id = crypto.Keccak256Hash(binary.BigEndian.AppendUint64(v.id.Bytes(), uint64(round)))
	return &signed
}

type voteKind = voting.Kind

const (
	prevote   = voting.Prevote
	precommit = voting.Precommit
)

// Messages between operators. In production they are signed, so here nobody forges one.
type (
	proposal struct {
		from   int
		height uint64
		round  int
		valid  int // the round in which the value was voted for before, -1 if in none
		value  *value
	}
	vote struct {
		from             int
		height           uint64
		round            int
		kind             voteKind
		id               common.Hash // zero: for nothing
		agreed.Extension             // of a precommit for a block
	}
	status struct {
		from   int
		height uint64
		round  int
	}
	// gossip is what an operator knows of a height, for another one that is stuck in it.
	gossip struct {
		decisions []*decision // of earlier heights, for an operator that is late
		proposals []*proposal
		votes     []*vote
	}
	decision struct {
		height uint64
		round  int
		value  *value
		votes  []*vote
	}
)

// describe names a value for the trace.
func describe(v *value) string {
	if len(v.raw) == 0 {
		return "nothing"
	}
	sub, err := sequence.DecodeSubblock(v.raw)
	if err != nil {
		return fmt.Sprintf("garbage %s", v.id)
	}
	text := fmt.Sprintf("%s of %d: subblock %d of slot %d", v.id.TerminalString(), v.leader, sub.Index, uint64(sub.Slot)-uint64(epoch.Unix()))
	for _, o := range sub.Openings {
		text += fmt.Sprintf(", %s on %d %s", o.Chain, o.ParentNumber, o.ParentHash.TerminalString())
	}
	text += fmt.Sprintf(", %d steps", len(sub.Steps))
	for run := range sub.Bundles() {
		text += fmt.Sprintf(", bundle %s in %d", run[0].Bundle.TerminalString(), len(run))
	}
	for _, seal := range sub.Seals {
		text += fmt.Sprintf(", seal %s %d %s", seal.Chain, seal.Number, seal.BlockHash.TerminalString())
	}
	return text
}
