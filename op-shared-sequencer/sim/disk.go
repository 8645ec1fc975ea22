package sim

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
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
	signed map[common.Hash][]byte // by view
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
		*d = disk{decided: d.decided, height: height, values: map[common.Hash]*value{}, last: lastSigned{round: -1}, signed: map[common.Hash][]byte{}}
	}
}

// crash loses some of what was not synced.
func (d *disk) crash(lose func(n int) int) { d.log = d.log[:len(d.log)-lose(len(d.log)-d.synced)] }

// signer does what operators.Signer does with its file. Nobody forges a message here, so it leaves signatures out.
type signer struct{ o *operator }

func (s signer) Sign(height uint64, sub *sequence.Subblock) (_ *operators.SignedSubblock, err error) {
	view, signed := operators.View(sub), s.o.disk.signed
	if was := signed[view]; was == nil || s.o.s.without.signState {
		signed[view] = sub.Encode()
	} else if sub, err = sequence.DecodeSubblock(was); err != nil {
		return nil, err
	}
	return &operators.SignedSubblock{Height: height, Subblock: sub}, nil
}

func (s signer) SignRound(height uint64, round uint32, sub *sequence.Subblock) (*operators.SignedSubblock, error) {
	d := &s.o.disk
	if int(round) < d.rounds && !s.o.s.without.signState {
		return nil, operators.ErrStale
	}
	if d.rounds > 0 {
		s.o.s.count["built anew in a later turn"]++
	}
	d.rounds = int(round) + 1
	return &operators.SignedSubblock{Height: height, Subblock: sub, Round: uint64(round)}, nil
}
