// Package lanetest makes envelopes for tests that have a lane and no RPC.
package lanetest

import (
	"bytes"
	"crypto/ecdsa"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Header returns the header of a bundle for the newest key of a state.
func Header(s *lane.State, b *sequence.Bundle) envelope.Header {
	h := envelope.Header{Set: s.Set, Epoch: s.Newest().Epoch, Bundle: b.Hash(), Expiry: uint64(b.Expiry)}
	for _, c := range b.Chains() {
		h.Chains = append(h.Chains, uint64(c))
	}
	for _, it := range b.Items {
		if tx := new(types.Transaction); tx.UnmarshalBinary(it.Transaction) == nil {
			h.Gas += tx.Gas()
		} else {
			h.Gas += envelope.RelayGas
		}
	}
	return h
}

// Seal encrypts a bundle to the newest key of a state, in the same way each time.
func Seal(s *lane.State, b *sequence.Bundle, sender *ecdsa.PrivateKey) []byte {
	return SealAs(s, Header(s, b), b.Encode(), sender)
}

// SealAs encrypts anything under any header. It panics beyond the limits of an envelope.
func SealAs(s *lane.State, h envelope.Header, content []byte, sender *ecdsa.PrivateKey) []byte {
	e, err := envelope.Seal(bytes.NewReader(crypto.Keccak256(content)), s.Newest().Public(), h, content, sender)
	if err != nil {
		panic(err)
	}
	return e.Encode()
}
