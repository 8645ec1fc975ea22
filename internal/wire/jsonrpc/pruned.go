package jsonrpc

import (
	"errors"
	"regexp"

	"github.com/ethereum/go-ethereum/rpc"
)

// codePrunedHistory is the code for history that a client has dropped, after EIP-4444.
const codePrunedHistory = 4444

// prunedProof matches what op-geth and op-reth say of a state that they cannot prove, where that has no code of its own.
// The last is op-reth's answer outside the window of --proofs-history.
var prunedProof = regexp.MustCompile(`missing trie node|historical (state|trienode)|state .* (is pruned|not available)|proof window|no state found for block number`)

// PrunedProof says whether an error is a client's answer that it keeps no proof of a block.
func PrunedProof(err error) bool {
	refusal, answered := errors.AsType[rpc.Error](err)
	return answered && (refusal.ErrorCode() == codePrunedHistory || prunedProof.MatchString(refusal.Error()))
}
