package ethrpc

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// Param is passed on as it is; nil if it was not given.
type Param = *json.RawMessage

// Given drops the last params if they were not given. A null before a given one keeps its place.
func Given(args []any) []any {
	for len(args) > 0 && args[len(args)-1] == Param(nil) {
		args = args[:len(args)-1]
	}
	return args
}

// DecodeKnown is json.Unmarshal, but refuses by name a field that the value has no place for.
func DecodeKnown(data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}

// Names says whether a block param is one of some tags, also in the form of EIP-1898.
func Names(number Param, tags ...gethrpc.BlockNumber) bool {
	var b gethrpc.BlockNumberOrHash
	return number != nil && json.Unmarshal(*number, &b) == nil && b.BlockNumber != nil && slices.Contains(tags, *b.BlockNumber)
}

// Call is a transaction as eth_simulateV1 takes it.
type Call struct {
	From common.Address  `json:"from"`
	To   *common.Address `json:"to,omitempty"`
	Gas  hexutil.Uint64  `json:"gas"`
	// GasPrice is the fee cap: the sender has at least what is then left to him.
	GasPrice       *hexutil.Big                 `json:"gasPrice,omitempty"`
	Value          *hexutil.Big                 `json:"value"`
	Input          hexutil.Bytes                `json:"input"`
	AccessList     types.AccessList             `json:"accessList,omitempty"`
	Authorizations []types.SetCodeAuthorization `json:"authorizationList,omitempty"`
}

// NewCall is the call that a transaction makes.
func NewCall(from common.Address, tx *types.Transaction) Call {
	return Call{
		From: from, To: tx.To(), Gas: hexutil.Uint64(tx.Gas()), GasPrice: (*hexutil.Big)(tx.GasFeeCap()), Value: (*hexutil.Big)(tx.Value()),
		Input: tx.Data(), AccessList: tx.AccessList(), Authorizations: tx.SetCodeAuthorizations(),
	}
}

// Free leaves out what a call would need the sender's money or nonce for.
func Free(args map[string]json.RawMessage) map[string]any {
	out := map[string]any{}
	for name, value := range args {
		switch name {
		case "nonce", "gasPrice", "maxFeePerGas", "maxPriorityFeePerGas":
		default:
			out[name] = value
		}
	}
	return out
}

// CallError has the code and data with which eth_call answers, too.
type CallError struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Data    string `json:"data"`
}

func (e *CallError) Error() string  { return e.Message }
func (e *CallError) ErrorCode() int { return e.Code }
func (e *CallError) ErrorData() any { return e.Data }

// Pending is a transaction that no block has, as eth_getTransactionByHash shows it.
func Pending(from common.Address, tx *types.Transaction) (json.RawMessage, error) {
	data, err := tx.MarshalJSON()
	if err != nil {
		return nil, err
	}
	var out map[string]any
	if err := json.Unmarshal(data, &out); err != nil {
		return nil, err
	}
	out["from"], out["gasPrice"] = from, (*hexutil.Big)(tx.GasFeeCap())
	out["blockHash"], out["blockNumber"], out["transactionIndex"] = nil, nil, nil
	return json.Marshal(out)
}

// Unsigned is Pending with zeros for every signature, as a deposit has them. So wallets find their transaction, and nobody
// who learns its hash can send it elsewhere.
func Unsigned(from common.Address, tx *types.Transaction) (json.RawMessage, error) {
	data, err := Pending(from, tx)
	if err != nil {
		return nil, err
	}
	var out map[string]any
	if err := json.Unmarshal(data, &out); err != nil {
		return nil, err
	}
	authorizations, _ := out["authorizationList"].([]any)
	for _, signed := range append(authorizations, out) {
		fields, _ := signed.(map[string]any)
		for _, name := range []string{"v", "yParity", "r", "s"} {
			if fields[name] != nil {
				fields[name] = "0x0"
			}
		}
	}
	return json.Marshal(out)
}

// NonceAfter is an account's next nonce after a transaction of anybody, given the one before.
func NonceAfter(from common.Address, tx *types.Transaction, account common.Address, next uint64) uint64 {
	if from == account {
		next = max(next, tx.Nonce()+1)
	}
	for _, a := range tx.SetCodeAuthorizations() { // a valid one uses a nonce too (EIP-7702)
		if a.Nonce != next || !a.ChainID.IsZero() && a.ChainID.CmpBig(tx.ChainId()) != 0 {
			continue
		}
		if authority, err := a.Authority(); err == nil && authority == account {
			next++
		}
	}
	return next
}
