package remotekey

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// protocol is a signer's API. Its signatures begin with r and s, and are not checked.
type protocol interface {
	health(ctx context.Context) error
	sign(ctx context.Context, message []byte) ([]byte, error)
	signTx(ctx context.Context, tx *types.Transaction) ([]byte, error)
}

// Key is a keys.Key at Web3Signer or op-signer.
type Key struct {
	line
	address  common.Address
	protocol protocol
}

// Key checks the reference of a secp256k1 key. It connects to nobody.
func (r *Reference) Key() (*Key, error) {
	if err := r.checkHTTP(); err != nil {
		return nil, err
	}
	address, err := input.ParseAddress(r.Address)
	if err != nil {
		return nil, fmt.Errorf("address: %w", err)
	}
	timeout, err := r.timeout()
	if err != nil {
		return nil, err
	}
	secured, err := r.TLS.config()
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	client := &http.Client{
		Transport:     &http.Transport{DialContext: tcp.Dial, TLSClientConfig: secured, MaxIdleConnsPerHost: 8},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	k := &Key{line: line{name: r.Signer + " at " + r.URL, timeout: timeout}, address: address}
	if r.Signer == OpSigner {
		k.protocol = &opSigner{url: r.URL, tls: r.TLS, http: client, address: address}
	} else {
		k.protocol = &web3Signer{url: strings.TrimSuffix(r.URL, "/"), http: client, address: address}
	}
	return k, nil
}

func (k *Key) Address() common.Address { return k.address }
func (k *Key) String() string          { return k.name }

func (k *Key) Sign(message []byte) ([]byte, error) {
	message = slices.Clone(message) // a retry outlives the call
	return k.signed(crypto.Keccak256Hash(message), func(ctx context.Context) ([]byte, error) { return k.protocol.sign(ctx, message) })
}

func (k *Key) SignTx(tx *types.Transaction) (*types.Transaction, error) {
	if tx.Type() != types.DynamicFeeTxType {
		return nil, fmt.Errorf("a transaction of type %d cannot be signed remotely", tx.Type())
	}
	signer := types.LatestSignerForChainID(tx.ChainId())
	signature, err := k.signed(signer.Hash(tx), func(ctx context.Context) ([]byte, error) { return k.protocol.signTx(ctx, tx) })
	if err != nil {
		return nil, err
	}
	return tx.WithSignature(signer, signature)
}

func (k *Key) signed(digest common.Hash, request func(context.Context) ([]byte, error)) ([]byte, error) {
	return call(&k.line, func(ctx context.Context) ([]byte, error) {
		answer, err := request(ctx)
		if err != nil {
			return nil, err
		}
		return canonical(answer, digest, k.address)
	})
}

// canonical returns the one form of a signature that all accept. Signers differ in v, and a KMS may give a high s.
func canonical(answer []byte, digest common.Hash, by common.Address) ([]byte, error) {
	if len(answer) < crypto.RecoveryIDOffset {
		return nil, fmt.Errorf("its signature has %d bytes, expected %d", len(answer), crypto.SignatureLength)
	}
	signature := make([]byte, crypto.SignatureLength)
	copy(signature, answer)
	s := new(big.Int).SetBytes(signature[32:64])
	if other := new(big.Int).Sub(crypto.S256().Params().N, s); other.Cmp(s) < 0 {
		other.FillBytes(signature[32:64])
	}
	for v := range byte(2) {
		signature[crypto.RecoveryIDOffset] = v
		if key, err := crypto.SigToPub(digest[:], signature); err == nil && crypto.PubkeyToAddress(*key) == by {
			return signature, nil
		}
	}
	return nil, fmt.Errorf("it has signed something else, or with another key than that of %s", by)
}

// Check says what is wrong with the signer. Unless a request has failed, it asks the signer, which costs no signature.
func (k *Key) Check() error {
	if err := k.Ready(); err != nil {
		return err
	}
	return k.attempt(k.protocol.health, k.protocol.health)
}

var errOnlyBlocks = errors.New(OpSigner + " signs only transactions and blocks: expected " + Web3Signer + " for an operator key")

// CheckOperator says why a key cannot be an operator key.
func CheckOperator(key keys.Key) error {
	if k, ok := key.(*Key); ok {
		if _, ok := k.protocol.(*opSigner); ok {
			return errOnlyBlocks
		}
	}
	return nil
}

// BlockMessage is what a gossip key signs for the hash of a payload.
func BlockMessage(chain eth.ChainID, payload common.Hash) []byte {
	id := chain.Bytes32()
	return slices.Concat(opsigner.SigningDomainBlocksV1[:], id[:], payload[:])
}
