// Package snapshot brings a node to the peers' heights without their blocks. It serves and fetches slots (page.go) and
// CometBFT's state (checkpoint.go), and notices that a node needs them (behind.go).
package snapshot

import (
	"fmt"

	"github.com/cometbft/cometbft/store"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/blockstore"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot/attest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Kinds of questions that peers ask.
const (
	askBase         uint8 = iota // the lowest height that the peer keeps for others
	askOffer                     // an attest.Offer
	askPage                      // the first page of the slots that end with the heights From to To
	askBlock                     // CometBFT's block of the height From
	askAnnouncement              // a protocol.Announcement
)

// NeedsOperator says what a sentry needs of its operator for an answer. It has slots and blocks itself.
func NeedsOperator(q attest.Question) (signature, content bool) {
	return q.Kind != askBase, q.Kind == askOffer || q.Kind == askAnnouncement
}

// Source is what a running node serves.
type Source struct {
	Stores *blockstore.Stores
	Ledger *ledger.Ledger // nil: it serves no slots
	Set    func() *operators.Set
	// Durable is the height that the ledger ends with, SafeSlot the slot where snapshots begin.
	Durable      func() uint64
	SafeSlot     func() (sequence.Slot, bool)
	Announcement func() protocol.Announcement
}

// Answer is an attest.Source. It takes no lock that the consensus waits for.
func (s *Source) Answer(q attest.Question) (attest.Digest, []byte, error) {
	blocks := s.Stores.Database("blockstore")
	switch {
	case q.Kind == askBase:
		content, err := rlp.EncodeToBytes(uint64(store.LoadBlockStoreState(blocks).Base))
		return attest.Digest{}, content, err
	case q.Kind == askAnnouncement:
		content := s.Announcement().Encode()
		return attest.Digest{Hash: crypto.Keccak256Hash(content), Limit: uint64(len(content))}, content, nil
	case q.Kind == askBlock:
		return loadBlock(blocks, q.From)
	case q.Kind == askOffer && s.Ledger != nil:
		return s.offer()
	case q.Kind == askPage && s.Ledger != nil && q.To <= s.Durable():
		return readPage(s.Ledger, q.From, q.To)
	}
	return attest.Digest{}, nil, attest.ErrUnknown
}

func (s *Source) offer() (attest.Digest, []byte, error) {
	o := attest.Offer{Members: attest.MembersOf(s.Set()), Newest: s.Durable()}
	safe, ok := s.SafeSlot()
	if !ok {
		safe = 0
	}
	o.Safe = o.Newest // if derivation is ahead of the ledger
	for record, err := range s.Ledger.Slots(safe) {
		if err != nil {
			return attest.Digest{}, nil, err
		}
		o.Safe = agreed.EndHeight(record.Agreement)
		break
	}
	digest, content := o.Encode()
	return digest, content, nil
}

func readPage(led *ledger.Ledger, from, to uint64) (attest.Digest, []byte, error) {
	var p page
	for r, err := range led.Search(func(agreement []byte) bool { return agreed.EndHeight(agreement) >= max(from, 1) }) {
		if err != nil {
			return attest.Digest{}, nil, err
		}
		s := pageSlot{Agreement: r.Agreement, Lane: r.Lane}
		for _, sub := range r.Subblocks {
			s.Subblocks = append(s.Subblocks, sub.Encode())
		}
		if err := p.add(s); err != nil {
			return attest.Digest{}, nil, fmt.Errorf("slot %d: %w", r.Slot(), err)
		}
		if p.full() || agreed.EndHeight(r.Agreement) >= to {
			content, err := rlp.EncodeToBytes(p.slots)
			return attest.Digest{Hash: p.digest, Limit: uint64(p.size + p.votes*maxVoteBytes)}, content, err
		}
	}
	return attest.Digest{}, nil, attest.ErrUnknown
}
