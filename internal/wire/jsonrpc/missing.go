package jsonrpc

import (
	"errors"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// codeUnknownBlock is the standard answer for a safe or finalized block that a client does not have yet.
const codeUnknownBlock = -39001

// NoSuchBlock says whether an error is a client's answer that it has no block with a label. Any other error leaves that unknown.
func NoSuchBlock(err error) bool {
	refusal, answered := errors.AsType[rpc.Error](err)
	return answered && (refusal.ErrorCode() == codeUnknownBlock || errors.Is(eth.MaybeAsNotFoundErr(refusal), ethereum.NotFound))
}
