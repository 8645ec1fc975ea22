package bundlepool

import (
	"cmp"
	"maps"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/strictsig"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// An intent's bundle has no transactions of its own. Its payer stands in as the sender of its first item, and its digest as
// that item's hash. The sender is zero, which has neither places nor credit, unless all its signatures hold: anybody can name a
// payer, or put a sponsor's signature beside a false one of the user.

// Estimate is what the simulation of an intent has found, beside its items.
type Estimate struct {
	Plan []byte   // as the router reads it; after a failure, as far as it was found
	Cost *big.Int // of all carriers, in wei
	Work uint64   // gas that finding it took
	// Needs is a chain that the intent calls and does not list; zero if there is none.
	Needs sequence.ChainID
}

// enterIntent completes the entry of a well-formed intent.
func (e *Entry) enterIntent(in *intent.Intent) {
	e.Bid.Set(cmp.Or(in.Fee, common.Big0))
	e.digest = in.Digest()
	e.attribute(in, func(*intent.Intent, common.Address, []byte) bool { return false })
}

// attribute makes the payer the sender, if keys or contracts have signed.
func (e *Entry) attribute(in *intent.Intent, byContract func(*intent.Intent, common.Address, []byte) bool) {
	signed := func(account common.Address, signature []byte) bool {
		signer, err := strictsig.Recover(e.digest, signature)
		return err == nil && signer == account || byContract(in, account, signature)
	}
	if (in.Payer == in.User || signed(in.Payer, in.PayerSignature)) && signed(in.User, in.Signature) {
		e.Senders[0] = in.Payer
	}
}

// noteCopy needs the lock. One signature of a payer answers for one submission, as a user can sign the same intent without end.
func (m *memory) noteCopy(e *Entry) {
	e.copy = e.Bundle.Intent() != nil && m.hasSeen(e.chainTx(0))
}

// Digest is that of the bundle's intent, zero without one.
func (e *Entry) Digest() common.Hash { return e.digest }

// Carried takes the transactions that have executed intents in an agreed subblock, by digest. Anybody who has seen an intent of one
// chain can send it there, and one with other signatures is another bundle. To call those failed would have users send them twice.
func (p *Pool) Carried(slot sequence.Slot, by map[common.Hash]ItemResult) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range slices.AppendSeq(slices.Clone(p.waiting.byArrival), maps.Values(p.awaited)) {
		if it, ok := by[r.entry.digest]; ok && r.entry.Bundle.Intent() != nil && it.Chain == r.entry.Bundle.Items[0].Chain {
			if err := p.recordExecution(r, &BundleResult{Slot: slot, Items: []ItemResult{it}}); err != nil {
				p.log.Error("Execution of an intent was not taken", "bundle", r.entry.Hash, "err", err)
			}
		}
	}
}

// signed says whether an item has something that its sender has signed.
func (e *Entry) signed(item int) bool {
	return e.Transactions[item] != nil || e.Senders[item] != (common.Address{})
}

// askRouter is askChains for an intent. Contracts are asked for their signatures only if the payer has a deposit.
func (a *admission) askRouter(e *Entry, in *intent.Intent) (cheap []uint64, never *InvalidError) {
	if a.cfg.Storage == nil {
		return nil, nil
	}
	home := sequence.ChainID(in.Chains[0])
	nonces, bit := intent.NonceSlot(in.User, in.Nonce)
	values := a.cfg.Storage(home, in.Verifier(), []common.Hash{nonces, intent.DepositSlot(in.Payer)})
	if values == nil {
		return nil, nil
	}
	if values[0].Big().Bit(bit) == 1 {
		return nil, &InvalidError{Item: 0, Chain: home, Kind: ErrNonceUsed, Detail: in.User.String() + " has used or cancelled the intent's nonce: this intent may have been executed"}
	}
	// No refusal: the deposit may be in the open slot.
	if deposit := values[1].Big(); deposit.Sign() == 0 || deposit.Cmp(cmp.Or(in.Fee, common.Big0)) < 0 {
		return []uint64{0}, nil
	}
	if !e.signed(0) && a.cfg.Signed != nil {
		e.attribute(in, a.cfg.Signed)
	}
	return nil, nil
}
