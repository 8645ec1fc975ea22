package bundlepool

import (
	"crypto/aes"
	"crypto/cipher"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
)

// why is what a leader tells the operators that end a bundle without having tried it. Subblocks are public and reasons
// are not, so it is encrypted with the bundle's hash.
type why struct {
	Failure    []storedFailure // none or one
	ReplacedBy []byte          // a hash, or empty
}

var whyDomain = crypto.Keccak256([]byte("op-shared-sequencer/why/1"))

func whyCipher(bundle common.Hash) (aead cipher.AEAD, key []byte) {
	key = crypto.Keccak256(whyDomain, bundle[:])
	block, err := aes.NewCipher(key)
	if err == nil {
		aead, err = cipher.NewGCM(block)
	}
	if err != nil { // the key has a valid length
		panic(err)
	}
	return aead, key
}

// sealWhy returns nil if there is nothing to tell.
func sealWhy(bundle common.Hash, failure *Failure, replacedBy common.Hash) []byte {
	w := why{Failure: failure.Shortened().stored()}
	if replacedBy != (common.Hash{}) {
		w.ReplacedBy = replacedBy[:]
	} else if failure == nil {
		return nil
	}
	plain, err := rlp.EncodeToBytes(&w)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	aead, key := whyCipher(bundle)
	nonce := crypto.Keccak256(key, plain)[:aead.NonceSize()] // leaders share the key, and differ in their reasons
	return aead.Seal(nonce, nonce, plain, nil)
}

// openWhy returns zero values for what does not open. The leader may lie, so nothing is trusted to fit the bundle.
func openWhy(e *Entry, sealed []byte) (failure *Failure, replacedBy common.Hash) {
	aead, _ := whyCipher(e.Hash)
	n := aead.NonceSize()
	if len(sealed) < n {
		return nil, common.Hash{}
	}
	plain, err := aead.Open(nil, sealed[:n], sealed[n:], nil)
	var w why
	if err != nil || rlp.DecodeBytes(plain, &w) != nil {
		return nil, common.Hash{}
	}
	if len(w.Failure) == 1 && w.Failure[0].Item <= uint64(len(e.Transactions)) {
		failure = w.Failure[0].failure().Shortened()
		failure.Reason = printable(failure.Reason)
	}
	return failure, common.BytesToHash(w.ReplacedBy)
}
