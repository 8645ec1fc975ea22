package snapshot

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A page ends with the slot that reaches one of these. Operators with other values attest other pages.
const (
	pageBytes = 1 << 20 // that the digest covers
	pageSlots = 256
)

// maxVoteBytes has room for a vote without its extension, and for the framing around it.
const maxVoteBytes = 256

// page is a run of a ledger's slots, as peers send it: the RLP list of slots. It has no payloads: the receiver
// makes blocks from subblocks.
//
// Its digest covers all of it, also what the app hash does not: the lane, proposer priorities, missed turns.
// The exception are the signatures of the votes, because each operator has stored those that it got first.
type page struct {
	slots  []pageSlot
	digest common.Hash
	size   int // of what the digest covers
	votes  int // places for votes, given or not
}

type pageSlot struct {
	Subblocks [][]byte
	Agreement []byte
	Lane      []byte
}

func (p *page) full() bool { return p.size >= pageBytes || len(p.slots) == pageSlots }

// add appends a slot.
func (p *page) add(s pageSlot) error {
	agreement, err := agreed.Recode(s.Agreement)
	if err != nil {
		return err
	}
	s.Agreement = agreement.Whole
	covered, err := rlp.EncodeToBytes([]any{s.Subblocks, agreement.Shared, s.Lane})
	if err != nil {
		return err
	}
	p.slots = append(p.slots, s)
	p.digest = crypto.Keccak256Hash(p.digest[:], covered)
	p.size += len(covered)
	p.votes += agreement.Places
	return nil
}

// decodePage returns the records of a page that has this digest, if an auditor finds their votes valid.
func decodePage(content []byte, digest common.Hash, a *agreed.Auditor) ([]*ledger.Record, error) {
	var slots []pageSlot
	if err := rlp.DecodeBytes(content, &slots); err != nil {
		return nil, fmt.Errorf("its slots are malformed: %w", err)
	}
	var p page
	for _, s := range slots {
		if err := p.add(s); err != nil {
			return nil, fmt.Errorf("its slots are malformed: %w", err)
		}
	}
	if len(slots) == 0 || p.digest != digest {
		return nil, errors.New("its slots are not those that the operators attest")
	}
	var records []*ledger.Record
	for _, s := range p.slots {
		r, err := s.record(a)
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, nil
}

func (s *pageSlot) record(a *agreed.Auditor) (*ledger.Record, error) {
	r := &ledger.Record{Agreement: s.Agreement, Lane: s.Lane}
	for _, data := range s.Subblocks {
		sub, err := sequence.DecodeSubblock(data)
		if err != nil {
			return nil, err
		}
		r.Subblocks = append(r.Subblocks, sub)
	}
	if err := r.Check(); err != nil {
		return nil, err
	}
	heights, err := a.Slot(r.Subblocks, r.Agreement)
	if err != nil {
		return nil, err
	}
	for _, h := range heights {
		if len(h.Wrong) > 0 {
			return nil, fmt.Errorf("height %d: %w", h.Height, h.Wrong[0])
		}
	}
	return r, nil
}
