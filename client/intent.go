package client

import (
	"cmp"
	"context"
	"errors"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// SyncRouter is the address of the first router for synchronous calls, on every chain.
var SyncRouter = intent.Router

// Code of sharedseq_call, which is eth_call's.
const (
	CodeReverted = 3 // the call has reverted or aborted; the error's data is what it reverted with
)

// IntentSimulation is the result of sharedseq_simulateIntent.
type IntentSimulation struct {
	Success bool           `json:"success"`
	Slot    hexutil.Uint64 `json:"slot"`
	// Chains are those that were named, then the others that the calls have reached.
	Chains []hexutil.Uint64 `json:"chains"`
	// Results are what the calls have returned. They and the next three fields are absent after a failure.
	Results []hexutil.Bytes `json:"results,omitempty"`
	// Gas and Fee are for the intent, with a margin. The fee is in wei.
	Gas      hexutil.Uint64 `json:"gas,omitempty"`
	Fee      *hexutil.Big   `json:"fee,omitempty"`
	Carriers []Carrier      `json:"carriers,omitempty"`
	Failure  *Failure       `json:"failure,omitempty"`
	// Trace has each of the intent's calls that has begun, with what it calls on all chains. The router's frames are left out.
	Trace []Frame `json:"trace,omitempty"`
	// Warnings name calls that have not left their chain: to a proxy that is not deployed, or through the other router.
	Warnings []string `json:"warnings,omitempty"`
	// Budget is set also after a failure. Its limits of gas follow from the gas that was given, or else from the most that an intent may have.
	Budget *Budget `json:"budget,omitempty"`
}

// Carrier is the transaction that an operator would send for an intent on one chain.
type Carrier struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	GasUsed hexutil.Uint64 `json:"gasUsed"`
	Logs    []*types.Log   `json:"logs"`
}

// CallArgs is the param of sharedseq_call.
type CallArgs struct {
	ChainID hexutil.Uint64 `json:"chainId"`
	// From makes the call: itself with the second router, and by its proxy with the first.
	From common.Address `json:"from"`
	To   common.Address `json:"to"`
	Data hexutil.Bytes  `json:"data"`
	// Version is the router's, 1 or 2. CallContract's default is 2. An operator's is 1, unless the call needs the second router.
	Version hexutil.Uint64 `json:"version,omitempty"`
}

// UnmarshalJSON also reads input, which is eth_call's other name for data.
func (a *CallArgs) UnmarshalJSON(data []byte) error {
	var v struct {
		ChainID quantity       `json:"chainId"`
		From    input.Address  `json:"from"`
		To      *input.Address `json:"to"`
		Data    hexutil.Bytes  `json:"data"`
		Input   hexutil.Bytes  `json:"input"`
		Version input.Number   `json:"version"`
	}
	if err := input.JSON(data, &v); err != nil {
		return err
	}
	if v.ChainID == nil || v.To == nil || len(v.Data) > 0 && len(v.Input) > 0 {
		return errors.New("expected chainId, to, and at most one of data and input")
	}
	*a = CallArgs{hexutil.Uint64(*v.ChainID), common.Address(v.From), common.Address(*v.To), append(v.Data, v.Input...), hexutil.Uint64(v.Version)}
	return nil
}

// Reverted is the error of a sharedseq_call that has reverted or aborted.
type Reverted struct {
	Message string
	Data    hexutil.Bytes
}

func (e *Reverted) Error() string { return e.Message }

// ErrorCode implements gethrpc.Error.
func (e *Reverted) ErrorCode() int { return CodeReverted }

// ErrorData implements gethrpc.DataError.
func (e *Reverted) ErrorData() any { return e.Data }

// IntentHash returns the hash of a signed intent's bundle, by which it is waited for and cancelled.
func IntentHash(in *intent.Intent) (common.Hash, error) {
	b := &bundle{Expiry: in.Deadline, Terms: &terms{Intent: in.OnWire()}}
	for _, id := range in.Chains {
		b.Items = append(b.Items, bundleItem{Chain: id})
	}
	encoded, err := rlp.EncodeToBytes(b)
	return crypto.Keccak256Hash(bundleDomain, encoded), err
}

// SendIntent sends a signed intent. From then on it is a bundle.
func (c *Client) SendIntent(ctx context.Context, in *intent.Intent) (*SendResult, error) {
	return Call[SendResult](ctx, c, "sendIntent", in.OnWire())
}

// SimulateIntent returns what an intent would do now. It needs only its user, its calls and its first chain.
func (c *Client) SimulateIntent(ctx context.Context, in *intent.Intent, opts SimulateOptions) (*IntentSimulation, error) {
	named := *in
	named.SetDefaultVersion()
	return Call[IntentSimulation](ctx, c, "simulateIntent", named.OnWire(), opts)
}

// CallContract is eth_call for a contract that calls other chains, all at one slot. Its error may be a *Reverted.
func (c *Client) CallContract(ctx context.Context, args CallArgs) ([]byte, error) {
	args.Version = cmp.Or(args.Version, 2)
	var out hexutil.Bytes
	err := c.rpc.CallContext(ctx, &out, Namespace+"_call", args)
	if coded, ok := errors.AsType[gethrpc.Error](err); ok && coded.ErrorCode() == CodeReverted {
		reverted := &Reverted{Message: err.Error()}
		if with, ok := errors.AsType[gethrpc.DataError](err); ok {
			text, _ := with.ErrorData().(string)
			reverted.Data = common.FromHex(text)
		}
		return nil, reverted
	}
	return out, fromRPC("call", err)
}
