package signing

import (
	"fmt"
	"reflect"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
)

// A node that starts from a fetched snapshot lacks the hand-overs before it. If nobody sent them, the set would lose them
// operator by operator. Signers name the ones before them, so a node can check hand-overs backwards from its own state.

// welcomeHandOvers bounds the hand-overs for a peer that connects.
const welcomeHandOvers = 256

// Row is that of hand-overs, in messages of less than maxBytes.
func (c *Certificates) Row(maxBytes int) gossip.Row {
	return gossip.Row{
		Kind: gossip.HandOver, Flooded: true, Public: true, Handle: gossip.Content(c.takeHandOver),
		Welcome: func() [][]byte { return c.handOvers(maxBytes) },
	}
}

// handOvers returns the messages with the newest hand-overs, the newest first.
func (c *Certificates) handOvers(maxBytes int) (msgs [][]byte) {
	s := c.state().Stated
	if s == nil {
		return nil
	}
	for after := uint64(s.Signers.Epoch); after > 0 && len(msgs) < welcomeHandOvers; after-- {
		cert, err := c.HandOver(after - 1)
		if err != nil {
			break
		}
		data, err := rlp.EncodeToBytes(cert)
		if err != nil || len(data) >= maxBytes {
			break
		}
		msgs = append(msgs, data)
	}
	return msgs
}

// takeHandOver stores a hand-over that a peer sent, or its further signatures, if it leads to signers that this node knows.
func (c *Certificates) takeHandOver(data []byte) error {
	cert := new(client.Certificate)
	if err := rlp.DecodeBytes(data, cert); err != nil {
		return fmt.Errorf("%w: hand-over: %w", gossip.ErrGarbage, err)
	}
	stored, err := c.HandOver(uint64(cert.Signers.Epoch))
	switch now := c.state().Stated; {
	case err == nil && !mayAddSignatures(stored, cert):
		return gossip.ErrKnown
	case err == nil:
		err = stored.Signers.Trust(stored.Statement.Set).Check(cert)
	case now != nil && now.Statement.HandsOver() && now.Statement.Digest() == cert.Statement.Digest(): // the peer has committed first
		err = now.Signers.Trust(now.Statement.Set).Check(cert)
	default:
		err = c.leadsOn(cert)
	}
	if err != nil {
		return err
	}
	if news, err := c.PutHandOver(cert); err != nil {
		return fmt.Errorf("%w: storing a hand-over: %w", gossip.ErrNotNow, err)
	} else if !news {
		return gossip.ErrKnown
	}
	return nil
}

// mayAddSignatures says whether a peer's certificate may have signatures that the stored one still takes.
func mayAddSignatures(stored, sent *client.Certificate) bool {
	takesMore := certify.TakesAll(&stored.Statement) && len(stored.Signatures) != len(stored.Signers.Members)
	return takesMore && stored.Statement.Digest() == sent.Statement.Digest() && !reflect.DeepEqual(stored.Signatures, sent.Signatures)
}

// leadsOn checks a hand-over by the signers after it.
func (c *Certificates) leadsOn(cert *client.Certificate) error {
	next := c.signersOf(cert.Signers.Epoch + 1)
	if next == nil {
		return fmt.Errorf("%w: the signers after epoch %d are not known here", gossip.ErrNotNow, cert.Signers.Epoch)
	}
	trust, err := client.Trust{Set: c.state().Set.ID(), Epoch: cert.Signers.Epoch, Signers: next.Previous}.Follow([]client.Certificate{*cert})
	if err == nil && trust != next.Trust(c.state().Set.ID()) {
		return fmt.Errorf("the hand-over of epoch %d names other signers than were agreed on", cert.Signers.Epoch)
	}
	return err
}

// signersOf returns the signers of an epoch, nil if this node does not know them.
func (c *Certificates) signersOf(epoch hexutil.Uint64) *client.Signers {
	if s := c.state().Stated; s != nil && s.Signers.Epoch == epoch {
		return &s.Signers
	}
	if cert, err := c.HandOver(uint64(epoch)); err == nil {
		return &cert.Signers
	}
	return nil
}
