package client

import (
	"crypto/ecdsa"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// CancelText is what a sender signs, as a personal message (EIP-191), to take a bundle back.
func CancelText(hash common.Hash) string { return "Cancel bundle " + hash.Hex() }

// ReplacementText is what the owner of the bundle's ReplacementID signs, as a personal message. It has the hash of the
// bundle without the signature, so all other fields have to be set before.
func (a *BundleArgs) ReplacementText() (string, error) {
	if a.ReplacementID == nil {
		return "", errors.New("the bundle has no replacementId: set it before signing")
	}
	unsigned := *a
	unsigned.ReplacementSignature = nil
	hash, err := unsigned.Hash()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("Replacement %s is bundle %s", a.ReplacementID.Hex(), hash.Hex()), nil
}

// SignText signs a text as a personal message (EIP-191).
func SignText(text string, key *ecdsa.PrivateKey) ([]byte, error) {
	return crypto.Sign(accounts.TextHash([]byte(text)), key)
}
