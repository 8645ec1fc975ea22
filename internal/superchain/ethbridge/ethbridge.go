// Package ethbridge recognises ether that passes between chains. All of it goes through SuperchainETHBridge, also that of remote calls.
package ethbridge

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

var (
	sendETH      = crypto.Keccak256([]byte("sendETH(address,uint256)"))[:4]
	sentEvent    = crypto.Keccak256Hash([]byte("SendETH(address,address,uint256,uint256)"))
	relayedEvent = crypto.Keccak256Hash([]byte("RelayETH(address,address,uint256,uint256)"))
)

// CallsSend says whether a transaction itself calls sendETH.
func CallsSend(tx *types.Transaction) bool {
	return tx.To() != nil && *tx.To() == predeploys.SuperchainETHBridgeAddr && bytes.HasPrefix(tx.Data(), sendETH)
}

// Arrives says whether a log is that of ether from another chain.
func Arrives(l *types.Log) bool { return is(l, relayedEvent) }

// Moves says whether a log is that of ether that leaves or arrives.
func Moves(l *types.Log) bool { return is(l, sentEvent) || Arrives(l) }

func is(l *types.Log, event common.Hash) bool {
	return l.Address == predeploys.SuperchainETHBridgeAddr && len(l.Topics) > 0 && l.Topics[0] == event
}
