package gateway

import (
	"errors"
	"regexp"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// prunedProof matches what op-geth and op-reth say of a state that they cannot prove any more. It has no code of its own.
var prunedProof = regexp.MustCompile(`missing trie node|historical (state|trienode)|state .* (is pruned|not available)|proof window`)

// explainPrunedProof tells a user who proves a withdrawal where to go. The client's code and words stay.
func explainPrunedProof(err error) error {
	refusal, answered := errors.AsType[gethrpc.Error](err)
	if !answered || !prunedProof.MatchString(refusal.Error()) {
		return err
	}
	return &client.Error{Code: refusal.ErrorCode(), Message: refusal.Error() + ": this node keeps no proof of that block. " +
		"To prove a withdrawal, use the chain's archive RPC, which its operators run with op-shared-sequencer init --keep-proofs"}
}
