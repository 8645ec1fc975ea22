// Package strictsig reads signatures in the one form that contracts accept: r ‖ s ‖ v, with v 27 or 28 and the lower s.
package strictsig

import (
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Recover returns who has signed a digest.
func Recover(digest common.Hash, signature []byte) (common.Address, error) {
	if len(signature) != crypto.SignatureLength {
		return common.Address{}, fmt.Errorf("a signature of %d bytes, expected %d", len(signature), crypto.SignatureLength)
	}
	raw := [crypto.SignatureLength]byte(signature)
	raw[64] -= 27
	if !crypto.ValidateSignatureValues(raw[64], new(big.Int).SetBytes(raw[:32]), new(big.Int).SetBytes(raw[32:64]), true) {
		return common.Address{}, errors.New("r, s or v of a signature is out of range")
	}
	key, err := crypto.SigToPub(digest[:], raw[:])
	if err != nil {
		return common.Address{}, fmt.Errorf("nobody can have made a signature: %w", err)
	}
	return crypto.PubkeyToAddress(*key), nil
}
