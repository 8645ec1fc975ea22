package devnet

import (
	"fmt"
	"math/big"
	"strings"
	"sync"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/txintent"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Gas limits that are enough for what the calls do.
const (
	gasSend     = 500_000
	gasToken    = 200_000
	gasValidate = 200_000
)

var callsABI = sync.OnceValue(func() abi.ABI {
	return must.Get(abi.JSON(strings.NewReader(`[
{"type":"function","name":"sendETH","inputs":[{"name":"to","type":"address"},{"name":"chain","type":"uint256"}]},
{"type":"function","name":"sendERC20","inputs":[{"name":"token","type":"address"},{"name":"to","type":"address"},{"name":"amount","type":"uint256"},{"name":"chain","type":"uint256"}]},
{"type":"function","name":"transferERC20","inputs":[{"name":"token","type":"address"},{"name":"to","type":"address"},{"name":"amount","type":"uint256"},{"name":"chain","type":"uint256"}]},
{"type":"function","name":"mint","inputs":[{"name":"to","type":"address"},{"name":"amount","type":"uint256"}]},
{"type":"function","name":"transfer","inputs":[{"name":"to","type":"address"},{"name":"amount","type":"uint256"}]},
{"type":"function","name":"approve","inputs":[{"name":"spender","type":"address"},{"name":"amount","type":"uint256"}]},
{"type":"function","name":"tryCall","inputs":[{"type":"uint256"},{"type":"address"},{"type":"uint32"},{"type":"bytes"}]},
{"type":"function","name":"balanceOf","stateMutability":"view","inputs":[{"name":"owner","type":"address"}],"outputs":[{"name":"","type":"uint256"}]}
]`)))
})

func call(name string, args ...any) []byte {
	data, err := callsABI().Pack(name, args...)
	if err != nil {
		panic(fmt.Sprintf("call data of %s: %v", name, err)) // the arguments' types are fixed
	}
	return data
}

// Transfer sends ETH on one chain.
func Transfer(chain, nonce uint64, to common.Address, wei *big.Int) Tx {
	return Tx{Chain: chain, Nonce: nonce, To: to, Value: wei}
}

// Burn fails, and uses all its gas in no time: it calls the precompile BLAKE2F without an input.
func Burn(chain, gas uint64) Tx {
	return Tx{Chain: chain, Gas: gas, To: common.BytesToAddress([]byte{9})}
}

// SendETH sends ETH to an account of another chain, through SuperchainETHBridge.
func SendETH(chain, nonce uint64, to common.Address, dest uint64, wei *big.Int) Tx {
	return Tx{
		Chain: chain, Nonce: nonce, Gas: gasSend, To: predeploys.SuperchainETHBridgeAddr, Value: wei,
		Data: call("sendETH", to, new(big.Int).SetUint64(dest)),
	}
}

// SendTokenV2 sends ERC-7802 tokens to an account of another chain, by a message of TokenBridge.
func SendTokenV2(chain, nonce uint64, token, to common.Address, dest uint64, amount *big.Int) Tx {
	return Tx{
		Chain: chain, Nonce: nonce, Gas: gasSend, To: intent.TokenBridge,
		Data: call("sendERC20", token, to, amount, new(big.Int).SetUint64(dest)),
	}
}

// MoveToken is SendTokenV2 by a synchronous call.
func MoveToken(chain, nonce uint64, token, to common.Address, dest uint64, amount *big.Int) Tx {
	tx := SendTokenV2(chain, nonce, token, to, dest, amount)
	tx.Data = call("transferERC20", token, to, amount, new(big.Int).SetUint64(dest))
	return tx
}

// MintToken makes tokens of the test token.
func MintToken(chain, nonce uint64, token, to common.Address, amount *big.Int) Tx {
	return Tx{Chain: chain, Nonce: nonce, Gas: gasToken, To: token, Data: call("mint", to, amount)}
}

// TransferToken sends tokens on one chain.
func TransferToken(chain, nonce uint64, token, to common.Address, amount *big.Int) Tx {
	return Tx{Chain: chain, Nonce: nonce, Gas: gasToken, To: token, Data: call("transfer", to, amount)}
}

// MessageOf is a log as what executes it names it. timestamp is that of its block.
func MessageOf(l *types.Log, chain, timestamp uint64) messages.Message {
	return messages.Message{
		Identifier:  messages.Identifier{Origin: l.Address, BlockNumber: l.BlockNumber, LogIndex: uint32(l.Index), Timestamp: timestamp, ChainID: eth.ChainIDFromUInt64(chain)},
		PayloadHash: crypto.Keccak256Hash(messages.LogToMessagePayload(l)),
	}
}

// ValidateMessage executes a message and does nothing with it. declared says whether the
// transaction declares it in its access list, as the protocol wants.
func ValidateMessage(chain, nonce uint64, msg messages.Message, declared bool) (Tx, error) {
	trigger := &txintent.ExecTrigger{Executor: predeploys.CrossL2InboxAddr, Msg: msg}
	data, err := trigger.EncodeInput()
	if err != nil {
		return Tx{}, err
	}
	tx := Tx{Chain: chain, Nonce: nonce, Gas: gasValidate, To: predeploys.CrossL2InboxAddr, Data: data}
	if declared {
		var list types.AccessList
		if list, err = trigger.AccessList(); err != nil {
			return Tx{}, err
		}
		tx.AccessList = list
	}
	return tx, nil
}

// balanceOf is the call data that asks a token for a balance.
func balanceOf(owner common.Address) []byte { return call("balanceOf", owner) }
