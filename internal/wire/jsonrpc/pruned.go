package jsonrpc

import (
	"errors"
	"regexp"

	"github.com/ethereum/go-ethereum/rpc"
)

// prunedProof matches what op-geth and op-reth say of a state that they cannot prove any more. It has no code of its own.
var prunedProof = regexp.MustCompile(`missing trie node|historical (state|trienode)|state .* (is pruned|not available)|proof window`)

// PrunedProof says whether an error is a client's answer that it keeps no proof of a block.
func PrunedProof(err error) bool {
	refusal, answered := errors.AsType[rpc.Error](err)
	return answered && prunedProof.MatchString(refusal.Error())
}
