package bundlepool

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Cancel takes a pending bundle back. signature is one of its senders', over CancelText.
// It is idempotent. Errors: ErrUnknownBundle, ErrNotPending, ErrNotSender.
func (p *Pool) Cancel(hash common.Hash, signature []byte) error {
	signer, err := sequence.SignerOf(CancelText(hash), signature)
	if err != nil {
		return fmt.Errorf("%w %s: %w", ErrNotSender, hash, err)
	}
	e, err := p.entryOf(hash)
	if err != nil {
		return err
	}
	if e != nil && !e.withSenders().mayCancel(signer) {
		return fmt.Errorf("%w %s: signed by %s", ErrNotSender, hash, signer)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r, err := p.store.findToRead(hash)
	switch {
	case err != nil:
		return err
	case e == nil || r == nil:
		return fmt.Errorf("%w %s", ErrUnknownBundle, hash)
	case r.state == Cancelled:
		return nil
	case r.state == Replaced && p.undecided(r): // it is withdrawn already
		return nil
	case r.state != Pending && !r.standing.awaited() || r.undone > 0: // what was executed once ends as undone
		return fmt.Errorf("%w: %s is %s", ErrNotPending, hash, r.state)
	}
	p.setState(r, Cancelled)
	p.log.Debug("Bundle cancelled", "bundle", hash, "by", signer)
	return nil
}

func (e *Entry) mayCancel(account common.Address) bool {
	if in := e.Bundle.Intent(); in != nil {
		return account == in.User || account == in.Payer
	}
	return slices.Contains(e.Senders, account)
}

// Withdrawn says whether a bundle was cancelled or replaced here, whether the set has agreed or not.
func (p *Pool) Withdrawn(hash common.Hash) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.find(hash)
	return r != nil && (r.state == Cancelled || r.state == Replaced)
}

// CancelText is what a sender signs, as a personal message (EIP-191), to take a bundle back.
func CancelText(hash common.Hash) string { return "Cancel bundle " + hash.Hex() }
