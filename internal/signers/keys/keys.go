// Package keys is how code signs with a secp256k1 key, whether that is in memory or at a remote signer.
package keys

import (
	"crypto/ecdsa"
	"errors"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// ErrAway wraps every failure of a remote signer. Whatever was to be signed is not to blame, and can be tried again.
var ErrAway = errors.New("the remote signer does not sign")

// Key is safe for concurrent use. A remote one bounds its own calls, and may sign one message in many ways.
type Key interface {
	Address() common.Address
	// Sign signs keccak256(message), in the form of crypto.Sign. Remote signers take no digest.
	Sign(message []byte) ([]byte, error)
	// SignTx signs a transaction with dynamic fees, for the chain that it names.
	SignTx(tx *types.Transaction) (*types.Transaction, error)
	// Ready says at once why signing would probably fail now.
	Ready() error
}

// Local returns a key in memory, nil for nil.
func Local(key *ecdsa.PrivateKey) Key {
	if key == nil {
		return nil
	}
	return &local{key, crypto.PubkeyToAddress(key.PublicKey)}
}

// Either is for configurations that take a key in both forms.
func Either(key Key, secret *ecdsa.PrivateKey) Key {
	if key != nil {
		return key
	}
	return Local(secret)
}

// Secret returns what Local was given, nil for any other key.
func Secret(key Key) *ecdsa.PrivateKey {
	if l, ok := key.(*local); ok {
		return l.secret
	}
	return nil
}

type local struct {
	secret  *ecdsa.PrivateKey
	address common.Address
}

func (l *local) Address() common.Address { return l.address }
func (l *local) String() string          { return l.address.Hex() }
func (l *local) Ready() error            { return nil }

func (l *local) Sign(message []byte) ([]byte, error) {
	return crypto.Sign(crypto.Keccak256(message), l.secret)
}

func (l *local) SignTx(tx *types.Transaction) (*types.Transaction, error) {
	return types.SignTx(tx, types.LatestSignerForChainID(tx.ChainId()), l.secret)
}
