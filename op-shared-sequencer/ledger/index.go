package ledger

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// parseSlotIndex is rlp.DecodeBytes without reflection, which would be most of the time that Open takes.
func parseSlotIndex(data []byte) (*slotIndex, error) {
	r := rlpReader{rest: data}
	afterIndex := r.enter()
	idx := &slotIndex{Slot: sequence.Slot(r.number()), Parent: r.hash(), Last: r.hash()}

	afterList := r.enter()
	for r.more() {
		idx.Subblocks = append(idx.Subblocks, r.number())
	}
	r.leave(afterList)

	afterList = r.enter()
	idx.Openings = make([]openingIndex, 0, len(r.rest)/common.HashLength)
	for r.more() {
		idx.Openings = append(idx.Openings, r.opening())
	}
	r.leave(afterList)

	afterList = r.enter()
	idx.Payloads = make([]payloadIndex, 0, len(idx.Openings))
	for r.more() {
		idx.Payloads = append(idx.Payloads, r.payload())
	}
	r.leave(afterList)

	idx.Agreement = r.number()
	if r.more() {
		idx.Lane = r.number()
	}
	r.leave(afterIndex)
	r.leave(nil)
	return idx, r.err
}

// rlpReader takes values off an encoding. After an error it reads only zeros.
type rlpReader struct {
	rest []byte // of the innermost list
	err  error
}

func (r *rlpReader) more() bool { return r.err == nil && len(r.rest) > 0 }

// enter begins a list, and returns what follows it, for leave.
func (r *rlpReader) enter() (after []byte) {
	if r.err == nil {
		r.rest, after, r.err = rlp.SplitList(r.rest)
	}
	return after
}

func (r *rlpReader) leave(after []byte) {
	if r.more() {
		r.err = errors.New("too many values")
	}
	r.rest = after
}

func (r *rlpReader) number() (n uint64) {
	if r.err == nil {
		n, r.rest, r.err = rlp.SplitUint64(r.rest)
	}
	return n
}

func (r *rlpReader) hash() common.Hash {
	var content []byte
	if r.err == nil {
		content, r.rest, r.err = rlp.SplitString(r.rest)
	}
	if r.err == nil && len(content) != common.HashLength {
		r.err = fmt.Errorf("a hash of %d bytes", len(content))
	}
	return common.BytesToHash(content)
}

func (r *rlpReader) opening() openingIndex {
	after := r.enter()
	o := openingIndex{Chain: sequence.ChainID(r.number()), Parent: r.hash(), Number: r.number()}
	r.leave(after)
	return o
}

func (r *rlpReader) payload() payloadIndex {
	after := r.enter()
	p := payloadIndex{
		Chain: sequence.ChainID(r.number()), Hash: r.hash(), Parent: r.hash(), Number: r.number(),
		Form: payloadForm(r.number()), Size: r.number(),
	}
	r.leave(after)
	return p
}
