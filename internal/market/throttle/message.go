package throttle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// repeatEvery is how often a follower repeats its batcher's last word.
	repeatEvery = 2 * time.Second
	// silence is how long a follower may be silent before another one's older limits count.
	silence = 4 * repeatEvery
	// Lasts is how long limits hold after their last message.
	Lasts = 30 * time.Second
	// callTimeout bounds calls to signers, engines and L1.
	callTimeout = 10 * time.Second
)

// ErrMalformed is the error for a message that no follower sends.
var ErrMalformed = errors.New("malformed throttle")

// Limits are estimated bytes on L1. 0 is no limit.
type Limits struct{ Tx, Block uint64 }

type body struct {
	Chain  sequence.ChainID
	Limits Limits
	Age    uint32 // milliseconds since the batcher has set them
}

type message struct {
	Body      body
	Signature eth.Bytes65
}

// Signer has a chain's gossip key. Remote signers sign only blocks.
type Signer interface {
	SignBlockV1(ctx context.Context, chain eth.ChainID, payload common.Hash) (eth.Bytes65, error)
}

// hash takes the place of a payload's hash. Its preimage is shorter than any payload, so neither signature passes for
// the other. It names the follower, whose connections are authenticated, so nobody else can replay the message.
func (b *body) hash(set common.Hash, node string) common.Hash {
	encoded, _ := rlp.EncodeToBytes(b) // numbers only
	return crypto.Keccak256Hash([]byte("op-shared-sequencer/throttle/1"), set[:], []byte(node), encoded)
}

func (b *body) sign(ctx context.Context, set common.Hash, node string, key Signer) ([]byte, error) {
	signature, err := key.SignBlockV1(ctx, b.Chain.ID(), b.hash(set, node))
	if err != nil {
		return nil, err
	}
	return rlp.EncodeToBytes(&message{*b, signature})
}

// open decodes a node's message, and recovers its signer.
func open(set common.Hash, node string, data []byte) (body, common.Address, error) {
	var m message
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return body{}, common.Address{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	block := opsigner.BlockSigningMessage{Domain: opsigner.SigningDomainBlocksV1, ChainID: m.Body.Chain.ID(), PayloadHash: m.Body.hash(set, node)}
	key, err := crypto.SigToPub(block.ToSigningHash().Bytes(), m.Signature[:])
	if err != nil {
		return body{}, common.Address{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return m.Body, crypto.PubkeyToAddress(*key), nil
}
