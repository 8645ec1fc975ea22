package synccall

import (
	"bytes"
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Addresses that the router knows.
var (
	// Simulator is the sender for which the router checks neither signatures nor the nonce. Nobody has its key.
	Simulator = common.BytesToAddress(crypto.Keccak256([]byte("SyncRouter.simulator")))
	// Want is called with what the tape lacks.
	Want = common.BytesToAddress(crypto.Keccak256([]byte("SyncRouter.want")))
)

var joinedEvent = crypto.Keccak256Hash([]byte("Joined(bytes32,bytes32)"))

var routerABI = mustABI(`[
{"type": "function", "name": "join", "inputs": [{"type": "bytes"}]},
{"type": "function", "name": "start", "outputs": [{"type": "bytes[]"}], "inputs": [
  {"type": "bytes"},
  {"type": "tuple", "components": [
    {"name": "user", "type": "address"}, {"name": "chains", "type": "uint256[]"},
    {"name": "calls", "type": "tuple[]", "components": [
      {"name": "chain", "type": "uint256"}, {"name": "to", "type": "address"}, {"name": "value", "type": "uint256"}, {"name": "data", "type": "bytes"}]},
    {"name": "gas", "type": "uint256"}, {"name": "fee", "type": "uint256"}, {"name": "payer", "type": "address"},
    {"name": "nonce", "type": "uint256"}, {"name": "deadline", "type": "uint256"}]},
  {"type": "bytes"}, {"type": "bytes"}]},
{"type": "function", "name": "start", "inputs": [{"type": "bytes"}, {"type": "address"}, {"type": "bytes"}]},
{"type": "function", "name": "open", "inputs": [{"type": "bytes"}, {"type": "address"}]},
{"type": "function", "name": "close", "inputs": [{"type": "bytes32"}, {"type": "bytes32"}, {"type": "tuple[]", "components": [
  {"name": "from", "type": "uint64"}, {"name": "number", "type": "uint64"}, {"name": "logIndex", "type": "uint32"},
  {"name": "nonce", "type": "uint256"}, {"name": "amount", "type": "uint256"}]}]}]`)

// secondStart is package abi's name for the second router's start.
const secondStart = "start0"

func mustABI(text string) abi.ABI {
	parsed, err := abi.JSON(strings.NewReader(text))
	if err != nil {
		panic(err)
	}
	return parsed
}

// The forms of intent.Intent and intent.Call that package abi packs.
type (
	abiIntent struct {
		User                      common.Address
		Chains                    []*big.Int
		Calls                     []abiCall
		Gas, Fee, Nonce, Deadline *big.Int
		Payer                     common.Address
	}
	abiCall struct {
		Chain, Value *big.Int
		To           common.Address
		Data         []byte
	}
)

func wide(n uint64) *big.Int { return new(big.Int).SetUint64(n) }

// input is the calldata of the carrier at a place.
func input(in *intent.Intent, plan []byte, place int) ([]byte, error) {
	if place > 0 {
		return routerABI.Pack("join", plan)
	}
	v := abiIntent{
		User: in.User, Gas: wide(in.Gas), Fee: cmp.Or(in.Fee, common.Big0), Payer: in.Payer, Nonce: cmp.Or(in.Nonce, common.Big0), Deadline: wide(in.Deadline),
	}
	for _, id := range in.Chains {
		v.Chains = append(v.Chains, wide(id))
	}
	for _, c := range in.Calls {
		v.Calls = append(v.Calls, abiCall{wide(c.ChainID), cmp.Or(c.Value, common.Big0), c.To, c.Data})
	}
	if RouterOf(in) == First {
		return routerABI.Pack("start", plan, v, in.Signature, in.PayerSignature)
	}
	data, err := routerABI.Methods["start"].Inputs[1:].Pack(v, in.Signature, in.PayerSignature)
	if err != nil {
		return nil, err
	}
	return routerABI.Pack(secondStart, plan, intent.Entry, data)
}

// Gas of a carrier outside of its calls, generously: what is not used costs nothing.
const (
	baseGas      = 200_000 // the handshake, the nonce and the fee
	signatureGas = 300_000 // for contracts' ERC-1271
	hopGas       = 8000
	byteGas      = 16
)

// Carrier returns the transaction of a place, without its sender. Only the first needs an intent.
func (p *Plan) Carrier(in *intent.Intent, place int) (engine.Call, error) {
	encoded := p.Encode()
	data, err := input(in, encoded, place)
	if err != nil {
		return engine.Call{}, fmt.Errorf("encoding a carrier: %w", err)
	}
	executed, err := p.parcelsTo(place)
	if err != nil {
		return engine.Call{}, err
	}
	gas := 3*uint64(p.Gas)*64/63 + hopGas*uint64(len(p.Tape))
	if place == 0 {
		gas += [...]uint64{First: 1, Second: 3}[p.Router] * signatureGas // the second has to leave two thirds of that too
	}
	return p.call(data, append(executed, p.others(encoded, place)...), gas)
}

// others declares the Joined of all places but one.
func (p *Plan) others(encoded []byte, place int) (out []messages.Access) {
	joined := crypto.Keccak256Hash(joinedEvent[:], p.Digest[:], crypto.Keccak256(encoded))
	for i, at := range p.Places {
		if i != place {
			out = append(out, p.message(p.Router.Address(), at, joined))
		}
	}
	return out
}

// call is one to the router, with some gas beyond what every carrier gets.
func (p *Plan) call(data []byte, executed []messages.Access, gas uint64) (engine.Call, error) {
	call := engine.Call{To: p.Router.Address(), Data: data}
	if len(executed) > 0 {
		call.AccessList = types.AccessList{{Address: predeploys.CrossL2InboxAddr, StorageKeys: messages.EncodeAccessList(executed)}}
	}
	intrinsic, err := core.IntrinsicGas(data, call.AccessList, nil, false, true, true, true)
	if err != nil {
		return engine.Call{}, err
	}
	floor, err := core.FloorDataGas(data)
	call.Gas = max(intrinsic+baseGas+byteGas*uint64(len(data))+gas, floor)
	return call, err
}

// message declares a log of the plan's slot.
func (p *Plan) message(origin common.Address, at Place, payload common.Hash) messages.Access {
	m := messages.Message{PayloadHash: payload, Identifier: messages.Identifier{
		Origin: origin, BlockNumber: at.Number, LogIndex: at.LogIndex, Timestamp: p.Time, ChainID: eth.ChainIDFromUInt64(at.Chain),
	}}
	return m.Access()
}

// PlanOf reads the plan in a carrier's calldata, which does not tell its Router.
func PlanOf(data []byte) (*Plan, error) {
	method, err := routerABI.MethodById(data)
	if err != nil {
		return nil, fmt.Errorf("%w carrier: %w", ErrMalformed, err)
	}
	if method.Name == "close" {
		return nil, fmt.Errorf("%w carrier: close has no plan", ErrMalformed)
	}
	plan, err := method.Inputs[:1].Unpack(data[4:])
	if err != nil {
		return nil, fmt.Errorf("%w carrier: %w", ErrMalformed, err)
	}
	return DecodePlan(plan[0].([]byte))
}

// Joined says whether logs begin with the router's for this plan. An address without code emits none.
func (p *Plan) Joined(logs []*types.Log) bool {
	return len(logs) > 0 && logs[0].Address == p.Router.Address() &&
		slices.Equal(logs[0].Topics, []common.Hash{joinedEvent, p.Digest, crypto.Keccak256Hash(p.Encode())})
}

var executedEvent = crypto.Keccak256Hash([]byte("Executed(bytes32,address,address,uint256,uint256)"))

// Executed returns the digest of the intent that a transaction has executed on its home chain, if there is one. Joined alone
// would not tell: only the first router's start checks the ID in it.
func Executed(r *engine.TxResult) (digest common.Hash, ok bool) {
	if len(r.Logs) == 0 || len(r.Logs[0].Topics) < 2 || r.Logs[0].Topics[0] != joinedEvent {
		return digest, false
	}
	digest = r.Logs[0].Topics[1]
	if tx := new(types.Transaction); r.Logs[0].Address == intent.Router {
		return digest, tx.UnmarshalBinary(r.Raw) == nil && bytes.HasPrefix(tx.Data(), routerABI.Methods["start"].ID)
	}
	return digest, slices.ContainsFunc(r.Logs, func(l *types.Log) bool {
		return l.Address == intent.Entry && len(l.Topics) > 1 && l.Topics[0] == executedEvent && l.Topics[1] == digest
	})
}

// Results reads what the first carrier has returned: the results of the intent's calls.
func Results(returned []byte) ([][]byte, error) {
	values, err := routerABI.Unpack("start", returned)
	if err != nil {
		return nil, fmt.Errorf("reading what the router returned: %w", err)
	}
	return values[0].([][]byte), nil
}
