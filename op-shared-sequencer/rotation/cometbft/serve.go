package cometbft

import (
	"fmt"

	"github.com/cometbft/cometbft/store"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft/internal/attest"
)

// Kinds of questions that peers ask.
const (
	askBase         uint8 = iota // the lowest height that the peer keeps for others
	askOffer                     // an attest.Offer
	askPage                      // the first page of the slots that end with the heights From to To
	askBlock                     // CometBFT's block of the height From
	askAnnouncement              // a protocol.Announcement
)

// answer is the attest.Source of a running node. It takes no lock that the consensus waits for.
func (r *Rotation) answer(q attest.Question) (attest.Digest, []byte, error) {
	blocks := r.stores.open["blockstore"]
	switch {
	case q.Kind == askBase:
		content, err := rlp.EncodeToBytes(uint64(store.LoadBlockStoreState(blocks).Base))
		return attest.Digest{}, content, err
	case q.Kind == askAnnouncement:
		content := r.announcement().Encode()
		return attest.Digest{Hash: crypto.Keccak256Hash(content), Limit: uint64(len(content))}, content, nil
	case q.Kind == askBlock:
		return loadBlock(blocks, q.From)
	case q.Kind == askOffer && r.cfg.Ledger != nil:
		return r.offer()
	case q.Kind == askPage && r.cfg.Ledger != nil && q.To <= r.app.durable.Load():
		return readPage(r.cfg.Ledger, q.From, q.To)
	}
	return attest.Digest{}, nil, attest.ErrUnknown
}

func (r *Rotation) offer() (attest.Digest, []byte, error) {
	o := attest.Offer{Members: attest.MembersOf(r.app.current().set), Newest: r.app.durable.Load()}
	safe, ok := r.cfg.SafeSlot()
	if !ok {
		safe = 0
	}
	o.Safe = o.Newest // if derivation is ahead of the ledger
	for record, err := range r.cfg.Ledger.Slots(safe) {
		if err != nil {
			return attest.Digest{}, nil, err
		}
		o.Safe = endHeight(record.Agreement)
		break
	}
	digest, content := o.Encode()
	return digest, content, nil
}

func readPage(led *ledger.Ledger, from, to uint64) (attest.Digest, []byte, error) {
	var p page
	for r, err := range led.Search(func(agreement []byte) bool { return endHeight(agreement) >= max(from, 1) }) {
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
		if p.full() || endHeight(r.Agreement) >= to {
			content, err := rlp.EncodeToBytes(p.slots)
			return attest.Digest{Hash: p.digest, Limit: uint64(p.size + p.votes*maxVoteBytes)}, content, err
		}
	}
	return attest.Digest{}, nil, attest.ErrUnknown
}
