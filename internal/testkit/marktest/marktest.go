// Package marktest marks the bundles of tests and of the simulation, which have no client.
package marktest

import (
	"crypto/ecdsa"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Mark signs the transactions of some keys again, with marks for the bundle and the sender of its envelope, or zero. It does the
// same with the replacement ID. It panics if the bundle is not signed.
func Mark(b *sequence.Bundle, envelope common.Address, keys ...*ecdsa.PrivateKey) *sequence.Bundle {
	keyOf := map[common.Address]*ecdsa.PrivateKey{}
	for _, key := range keys {
		keyOf[crypto.PubkeyToAddress(key.PublicKey)] = key
	}
	out := &sequence.Bundle{Items: slices.Clone(b.Items), Expiry: b.Expiry}
	outline := &sequence.Bundle{Items: slices.Clone(b.Items), Expiry: b.Expiry}
	var owner *ecdsa.PrivateKey
	if b.Terms != nil {
		out.Terms, outline.Terms = new(*b.Terms), new(*b.Terms)
		if address, err := b.Owner(); err == nil {
			owner, outline.Terms.Signature = keyOf[address], address[:]
		}
	}
	var signs []func(common.Hash)
	for i, it := range b.Items {
		if it.Relay() {
			continue
		}
		tx, signer := new(types.Transaction), types.LatestSignerForChainID(it.Chain.ID().ToBig())
		must(0, tx.UnmarshalBinary(it.Transaction))
		sender := must(types.Sender(signer, tx))
		if key := keyOf[sender]; key != nil {
			tx = must(mark.With(tx, common.Hash{}))
			signs = append(signs, func(digest common.Hash) {
				out.Items[i].Transaction = must(must(types.SignTx(must(mark.With(tx, digest)), signer, key)).MarshalBinary())
			})
		}
		outline.Items[i].Transaction = mark.Outline(uint64(it.Chain), tx, sender)
	}
	digest := mark.Digest(outline.Encode(), envelope)
	for _, sign := range signs {
		sign(digest)
	}
	if owner != nil {
		must(0, out.Sign(owner))
	}
	return out
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
