package cometbft

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
)

// A node that starts from a fetched snapshot lacks the hand-overs before it. If nobody sent them, the set would lose them
// operator by operator. Signers name the ones before them, so a node can check hand-overs backwards from its own state.

// welcomeHandOvers bounds the hand-overs for a peer that connects.
const welcomeHandOvers = 256

// handOvers returns the messages with the newest hand-overs, the newest first.
func (a *app) handOvers() (msgs [][]byte) {
	s := a.current().stated
	if s == nil {
		return nil
	}
	for after := uint64(s.Signers.Epoch); after > 0 && len(msgs) < welcomeHandOvers; after-- {
		c, err := a.certificates.HandOver(after - 1)
		if err != nil {
			break
		}
		data, err := rlp.EncodeToBytes(c)
		if err != nil || len(data) >= a.cfg.Gossip.Bytes {
			break
		}
		msgs = append(msgs, append([]byte{kindHandOver}, data...))
	}
	return msgs
}

// takeHandOver stores a hand-over that a peer sent, if it leads to signers that this node knows.
func (a *app) takeHandOver(data []byte) error {
	c := new(client.Certificate)
	if err := rlp.DecodeBytes(data, c); err != nil {
		return fmt.Errorf("%w: hand-over: %w", ErrGarbage, err)
	}
	if _, err := a.certificates.HandOver(uint64(c.Signers.Epoch)); !errors.Is(err, certify.ErrMissing) {
		return ErrKnown
	}
	next := a.signersOf(c.Signers.Epoch + 1)
	if next == nil {
		return fmt.Errorf("%w: the signers after epoch %d are not known here", ErrNotNow, c.Signers.Epoch)
	}
	trust, err := client.Trust{Set: a.setID, Epoch: c.Signers.Epoch, Signers: next.Previous}.Follow([]client.Certificate{*c})
	if err != nil {
		return err
	}
	if trust != next.Trust(a.setID) {
		return fmt.Errorf("the hand-over of epoch %d names other signers than were agreed on", c.Signers.Epoch)
	}
	if err := a.certificates.PutHandOver(c); err != nil {
		return fmt.Errorf("%w: storing a hand-over: %w", ErrNotNow, err)
	}
	return nil
}

// signersOf returns the signers of an epoch, nil if this node does not know them.
func (a *app) signersOf(epoch hexutil.Uint64) *client.Signers {
	if s := a.current().stated; s != nil && s.Signers.Epoch == epoch {
		return &s.Signers
	}
	if c, err := a.certificates.HandOver(uint64(epoch)); err == nil {
		return &c.Signers
	}
	return nil
}
