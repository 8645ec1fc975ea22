package sim

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim/voting"
)

// disk is what outlives a crash of the agreement: what an operator decided, signed and took in. It must not contradict
// this later.
type disk struct {
	decided []*decision // by height, the first is 1
	height  uint64      // of what follows
	// log is CometBFT's write-ahead log: what was taken in, in this order. A crash loses what was not synced. values are
	// the blocks that it names.
	log    []logged
	synced int
	values map[common.Hash]*value
	last   lastSigned
	signed map[common.Hash]*value // by view
	rounds int                    // from protocol version 2 on: none below is signed
}

// logged is a message in the log. For a vote, it also has the message as it came.
type logged struct {
	voting.Message
	vote *vote
}

// lastSigned is what the consensus key signed last. It signs nothing of an earlier step any more.
type lastSigned struct {
	round, step int
	what        voting.Message
}

// begin forgets the height before.
func (d *disk) begin(height uint64) {
	if d.height != height {
		*d = disk{decided: d.decided, height: height, values: map[common.Hash]*value{}, last: lastSigned{round: -1}, signed: map[common.Hash]*value{}}
	}
}

// crash loses some of what was not synced.
func (d *disk) crash(lose func(n int) int) { d.log = d.log[:len(d.log)-lose(len(d.log)-d.synced)] }
