package bundlepool

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// An intent's bundle has no transactions of its own. Its payer stands in as the sender of its first item, and its digest as
// that item's hash. Only a key's signature can be checked here: an intent that a contract pays for has the zero sender.

// Estimate is what the simulation of an intent has found, beside its items.
type Estimate struct {
	Plan []byte   // as the router reads it; after a failure, as far as it was found
	Cost *big.Int // of all carriers, in wei
	Work uint64   // gas that finding it took
	// Needs is a chain that the intent calls and does not list; zero if there is none.
	Needs sequence.ChainID
}

// SetSyncChains says which chains have opted in to synchronous calls.
func (p *Pool) SetSyncChains(chains []sequence.ChainID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.syncChains = slices.Clone(chains)
}

// checkOptedIn refuses an intent on a chain that takes none.
func (p *Pool) checkOptedIn(b *sequence.Bundle) error {
	if b.Intent() == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, it := range b.Items {
		if !slices.Contains(p.syncChains, it.Chain) {
			return &InvalidError{Item: i, Chain: it.Chain, Kind: ErrUnknownChain, Detail: "it has not opted in to synchronous calls: see the parameter sync-chains"}
		}
	}
	return nil
}

// enterIntent completes the entry of a well-formed intent.
func (e *Entry) enterIntent(in *intent.Intent) {
	e.Bid.Set(cmp.Or(in.Fee, common.Big0))
	if in.SignedByPayer() {
		e.Senders[0] = in.Payer
	}
}

// signed says whether an item has something that its sender has signed.
func (e *Entry) signed(item int) bool {
	return e.Transactions[item] != nil || e.Senders[item] != (common.Address{})
}

// askRouter is askChains for an intent.
func (p *Pool) askRouter(in *intent.Intent) (cheap []uint64, never *InvalidError) {
	if p.cfg.Storage == nil {
		return nil, nil
	}
	home := sequence.ChainID(in.Chains[0])
	nonces, bit := intent.NonceSlot(in.User, in.Nonce)
	values := p.cfg.Storage(home, in.Verifier(), []common.Hash{nonces, intent.DepositSlot(in.Payer)})
	if values == nil {
		return nil, nil
	}
	if values[0].Big().Bit(bit) == 1 {
		return nil, &InvalidError{Item: 0, Chain: home, Kind: ErrNonceUsed, Detail: in.User.String() + " has used or cancelled the intent's nonce"}
	}
	// No refusal: the deposit may be in the open slot.
	if deposit := values[1].Big(); deposit.Sign() == 0 || deposit.Cmp(cmp.Or(in.Fee, common.Big0)) < 0 {
		return []uint64{0}, nil
	}
	return nil, nil
}
