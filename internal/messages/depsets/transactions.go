package depsets

import (
	"bytes"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sender is a function of a predeploy that sends a message to whichever chain it is given.
type sender struct {
	selector    []byte
	destination int // which argument names that chain
}

var senders = map[common.Address]sender{
	predeploys.SuperchainETHBridgeAddr:        {selector("sendETH(address,uint256)"), 1},
	predeploys.L2toL2CrossDomainMessengerAddr: {selector("sendMessage(uint256,address,bytes)"), 0},
}

func selector(signature string) []byte { return crypto.Keccak256([]byte(signature))[:4] }

// CheckTransaction returns an ErrApart if a transaction on a chain sends a message to another set, or declares one from
// there. It does not run the transaction, so it misses what other contracts send.
func (s Sets) CheckTransaction(chain sequence.ChainID, tx *types.Transaction) error {
	if to, sends := destination(tx); sends {
		if err := s.Check(chain, to); err != nil {
			return fmt.Errorf("what it sends would never arrive, as %w", err)
		}
	}
	declared, _ := messages.DecodeAccessList(tx.AccessList()) // the executor refuses a broken list
	for _, m := range declared {
		from, fits := m.ChainID.Uint64()
		if err := s.Check(chain, sequence.ChainID(from)); fits && err != nil {
			return fmt.Errorf("it declares a message of chain %d, but %w", from, err)
		}
	}
	return nil
}

func destination(tx *types.Transaction) (_ sequence.ChainID, sends bool) {
	if tx.To() == nil {
		return 0, false
	}
	function, known := senders[*tx.To()]
	if !known {
		return 0, false
	}
	args, called := bytes.CutPrefix(tx.Data(), function.selector)
	start := function.destination * common.HashLength
	if !called || len(args) < start+common.HashLength {
		return 0, false
	}
	id := new(big.Int).SetBytes(args[start : start+common.HashLength])
	return sequence.ChainID(id.Uint64()), id.IsUint64()
}
