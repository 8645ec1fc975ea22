// Package attest asks running operators for data, and accepts an answer only if operators with more than a
// third of the power have signed its digest. At least one of them is honest.
//
//	wire.go     questions and answers, on a p2p channel of their own
//	server.go   answers within a budget of time and bandwidth
//	sentry.go   has the operator behind a sentry sign
//	client.go   connects to peers without being a node
//	quorum.go   whose signatures count, and collecting them
//
// What questions mean, and what a digest covers, is up to the caller.
package attest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cosmos/gogoproto/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
)

const (
	// ReactorName is the name of a Server in a switch.
	ReactorName = "SNAPSHOTS"
	channel     = byte(0x73)

	// maxNodeMessage bounds what a node receives: questions, answers to Server.Poll, and those of a sentry's operator.
	maxNodeMessage = 33 << 10
	// maxAnswer bounds what a client receives. It has room for the largest record of a ledger.
	maxAnswer = 132 << 20
)

// Question is about a range of heights.
type Question struct {
	Kind     uint8
	From, To uint64
}

// Digest is the part of an answer that is the same at all honest operators.
type Digest struct {
	Hash common.Hash
	// Limit bounds the content's size. A client parses nothing larger.
	Limit uint64
}

// message is the RLP content of a protobuf BytesValue. An answer repeats its question.
type message struct {
	Nonce    [16]byte
	Question Question
	Full     bool    // the content is wanted, and not only its digest
	Answer   *answer `rlp:"nil"`
}

type answer struct {
	Refusal   string // empty: the other fields are set
	Digest    Digest
	Signature []byte // by the operator key; empty at a node without one
	Content   []byte
}

// signed returns what the signature of an answer covers. The nonce keeps old answers from being replayed.
func (m *message) signed(set common.Hash) []byte {
	return slices.Concat([]byte("op-shared-sequencer/attest/1"), set[:], m.Nonce[:], encode(m.Question), encode(m.Answer.Digest))
}

func (m *message) envelope() p2p.Envelope {
	return p2p.Envelope{ChannelID: channel, Message: &types.BytesValue{Value: encode(m)}}
}

func decode(e p2p.Envelope) (*message, error) {
	v, ok := e.Message.(*types.BytesValue)
	if !ok {
		return nil, errors.New("its message is not about snapshots")
	}
	m := new(message)
	if err := rlp.DecodeBytes(v.Value, m); err != nil {
		return nil, fmt.Errorf("its message about snapshots: %w", err)
	}
	return m, nil
}

// channels has the lowest priority, so that votes overtake answers. The short queue bounds the memory that
// a peer takes by not reading.
func channels(capacity int) []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{{ID: channel, Priority: 1, SendQueueCapacity: 2, RecvMessageCapacity: capacity, MessageType: &types.BytesValue{}}}
}

func encode(v any) []byte {
	enc, err := rlp.EncodeToBytes(v)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return enc
}
