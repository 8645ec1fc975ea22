// Package relayer has the account that sends the carriers and relays of development chains. Everybody knows its key.
//
// It is no account of anvil's mnemonic. A test may take any of those as a user, and carriers would then use that user's nonces.
package relayer

import (
	"crypto/ecdsa"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// Key returns the relayer's.
func Key() *ecdsa.PrivateKey {
	return crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("op-shared-sequencer development relayer")))
}

// Address returns the relayer's.
func Address() common.Address { return crypto.PubkeyToAddress(Key().PublicKey) }

// Former returns the key that devnets up to v0.1.6 have: that of the mnemonic's account 20.
func Former() *ecdsa.PrivateKey {
	return crypto.ToECDSAUnsafe(common.FromHex("0xeaa861a9a01391ed3d587d8a5a84ca56ee277629a8b02c22093a419bf240e65d"))
}

// KeyFor returns the key of a devnet's relayer, given its L1's genesis. A stored devnet may have no ether for today's.
func KeyFor(l1 types.GenesisAlloc) *ecdsa.PrivateKey {
	if _, isFunded := l1[Address()]; isFunded {
		return Key()
	}
	return Former()
}
