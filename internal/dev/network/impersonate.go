package network

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// A mock signature has a fixed S, and its sender in R. So its transaction can be encoded, stored and sent like any other.
var mockS = new(big.Int).SetBytes([]byte("impersonated"))

// Impersonate gives a transaction a sender without that sender's key.
func Impersonate(tx *types.Transaction, signer types.Signer, from common.Address) (*types.Transaction, error) {
	var signature [crypto.SignatureLength]byte
	r, s := signature[:32], signature[32:64]
	r[0] = 1 // R is never zero
	copy(r[len(r)-common.AddressLength:], from[:])
	mockS.FillBytes(s)
	return tx.WithSignature(signer, signature[:])
}

func impersonated(r, s *big.Int) (common.Address, bool) {
	if r == nil || s == nil || s.Cmp(mockS) != 0 {
		return common.Address{}, false
	}
	return common.BigToAddress(r), true
}
