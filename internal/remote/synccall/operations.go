package synccall

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// Events of every version of ERC-4337's EntryPoint. Their topics begin with the operation's hash and sender, their data with its nonce.
var (
	operationEnded    = crypto.Keccak256Hash([]byte("UserOperationEvent(bytes32,address,address,uint256,bool,uint256,uint256)"))
	operationReverted = crypto.Keccak256Hash([]byte("UserOperationRevertReason(bytes32,address,uint256,bytes)"))
)

// CheckOperations returns an *Abort if a carrier's logs say that a user operation has failed. An EntryPoint succeeds all the same.
func CheckOperations(chain uint64, logs []*types.Log) error {
	reverts := map[common.Hash][]byte{}
	for _, l := range logs {
		if len(l.Topics) < 3 || len(l.Data) < 96 {
			continue
		}
		switch r := (reader{rest: l.Data[64:]}); {
		case l.Topics[0] == operationReverted:
			size := r.number(32)
			reverts[l.Topics[1]] = r.rest[:min(size, uint64(len(r.rest)))]
		case l.Topics[0] == operationEnded && l.Data[63] == 0:
			sender := common.BytesToAddress(l.Topics[2][:])
			return &Abort{Chain: chain, Reason: fmt.Sprintf("the user operation of %s has failed", sender), Data: reverts[l.Topics[1]]}
		}
	}
	return nil
}
