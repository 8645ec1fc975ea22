package gateway

import (
	"errors"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
)

// explainPrunedProof tells a user who proves a withdrawal where to go. The client's code and words stay.
func explainPrunedProof(err error) error {
	refusal, answered := errors.AsType[gethrpc.Error](err)
	if !answered || !jsonrpc.PrunedProof(err) {
		return err
	}
	return &client.Error{Code: refusal.ErrorCode(), Message: refusal.Error() + ": this node keeps no proof of that block. " +
		"To prove a withdrawal, use the chain's archive RPC, which its operators run with op-shared-sequencer init --keep-proofs"}
}
