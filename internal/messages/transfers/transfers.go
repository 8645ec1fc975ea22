// Package transfers recognises ether and tokens that leave a chain, and says which of them can never arrive. The bridges burn
// first, and accept any destination.
package transfers

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// ErrLost is in every refusal of a transfer.
var ErrLost = errors.New("what it sends would never arrive")

// Transfer is one by SuperchainETHBridge or by TokenBridge.
type Transfer struct {
	Source sequence.ChainID
	// Destination is as the sender has named it, and so may have more than 64 bits.
	Destination *big.Int
	// Token is nil for ether.
	Token     *common.Address
	Recipient common.Address
}

var (
	sendETH   = crypto.Keccak256([]byte("sendETH(address,uint256)"))[:4]
	sendERC20 = crypto.Keccak256([]byte("sendERC20(address,address,uint256,uint256)"))[:4]
	sentETH   = crypto.Keccak256Hash([]byte("SendETH(address,address,uint256,uint256)"))
	sentERC20 = crypto.Keccak256Hash([]byte("SendERC20(address,address,address,uint256,uint256)"))
)

// Events are the first topics of the logs that InLogs reads.
var Events = []common.Hash{sentETH, sentERC20}

// InCall returns the transfer of a transaction that itself calls a bridge. That holds on any state.
func InCall(source sequence.ChainID, tx *types.Transaction) []Transfer {
	if args, ok := arguments(tx, predeploys.SuperchainETHBridgeAddr, sendETH); ok && len(args) >= 2 {
		return []Transfer{{Source: source, Destination: args[1].Big(), Recipient: address(args[0])}}
	}
	if args, ok := arguments(tx, intent.TokenBridge, sendERC20); ok && len(args) >= 4 {
		return []Transfer{{Source: source, Destination: args[3].Big(), Token: new(address(args[0])), Recipient: address(args[1])}}
	}
	return nil
}

// InLogs returns the transfers that a run has made, also through other contracts.
func InLogs(source sequence.ChainID, logs []*types.Log) (found []Transfer) {
	for _, l := range logs {
		if l == nil || len(l.Topics) == 0 || len(l.Data) != 2*common.HashLength {
			continue
		}
		destination := words(l.Data)[1].Big() // after the amount
		switch {
		case l.Address == predeploys.SuperchainETHBridgeAddr && l.Topics[0] == sentETH && len(l.Topics) == 3:
			found = append(found, Transfer{Source: source, Destination: destination, Recipient: address(l.Topics[2])})
		case l.Address == intent.TokenBridge && l.Topics[0] == sentERC20 && len(l.Topics) == 4:
			found = append(found, Transfer{Source: source, Destination: destination, Token: new(address(l.Topics[1])), Recipient: address(l.Topics[3])})
		}
	}
	return found
}

// Check returns an ErrLost if a transfer is lost whatever the state of its destination. A source whose set is not known may
// send to any chain.
func (t Transfer) Check(sets depsets.Sets) error {
	if t.Token != nil && *t.Token == t.Recipient { // a wrapper refuses the mint, and no token could spend it
		return fmt.Errorf("%w, as its recipient is the token %s itself", ErrLost, t.Token)
	}
	members := sets[t.Source]
	if members == nil || t.Destination.IsUint64() && members.Has(t.Destination.Uint64()) {
		return nil
	}
	if t.Destination.IsUint64() {
		if err := sets.Check(t.Source, sequence.ChainID(t.Destination.Uint64())); err != nil {
			return fmt.Errorf("%w, as %w", ErrLost, err)
		}
	}
	return fmt.Errorf("%w, as chain %s is not in the dependency set %s: check the destination's chain ID", ErrLost, t.Destination, members)
}

func arguments(tx *types.Transaction, contract common.Address, selector []byte) (_ []common.Hash, called bool) {
	data, called := bytes.CutPrefix(tx.Data(), selector)
	if !called || tx.To() == nil || *tx.To() != contract {
		return nil, false
	}
	return words(data), true
}

func words(data []byte) (out []common.Hash) {
	for ; len(data) >= common.HashLength; data = data[common.HashLength:] {
		out = append(out, common.Hash(data))
	}
	return out
}

func address(word common.Hash) common.Address { return common.BytesToAddress(word[:]) }
