package anvil

import (
	"bytes"
	"cmp"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// usualTip is anvil's, in wei per gas.
var usualTip = big.NewInt(params.GWei)

// draft is a transaction as eth_sendTransaction takes it. What is nil gets filled in.
type draft struct {
	From                 *common.Address
	To                   *common.Address
	ChainID              *input.Number
	Nonce                *input.Number
	Gas                  *input.Number
	GasPrice             *quantity
	MaxFeePerGas         *quantity
	MaxPriorityFeePerGas *quantity
	Value                quantity
	Data, Input          hexutil.Bytes
	AccessList           types.AccessList
	AuthorizationList    []types.SetCodeAuthorization
	BlobVersionedHashes  []common.Hash
}

// readDraft fills in all but the gas and the fees.
func (n *Node) readDraft(r *request) (*draft, error) {
	d := new(draft)
	if err := r.decode(1, d); err != nil {
		return nil, err
	}
	if err := d.check(r.chain); err != nil {
		return nil, err
	}
	d.From = cmp.Or(d.From, &n.wallet.unlocked[0])
	if len(d.Input) == 0 {
		d.Input = d.Data
	}
	if d.Nonce != nil {
		return d, nil
	}
	nonce, err := r.chain.NextNonce(*d.From)
	d.Nonce = new(input.Number(nonce))
	return d, err
}

func (d *draft) check(c *network.Chain) error {
	switch {
	case d.ChainID != nil && uint64(*d.ChainID) != uint64(c.ID):
		return ethrpc.Invalid("the transaction is for chain %d, and this URL is that of chain %s", *d.ChainID, c.ID)
	case d.GasPrice != nil && (d.MaxFeePerGas != nil || d.MaxPriorityFeePerGas != nil):
		return ethrpc.Invalid("the transaction has both gasPrice and the fees of EIP-1559: expected one kind")
	case len(d.Data) > 0 && len(d.Input) > 0 && !bytes.Equal(d.Data, d.Input):
		return ethrpc.Invalid("the transaction's data and input differ: expected one of them")
	case len(d.AuthorizationList) > 0 && d.To == nil:
		return ethrpc.Invalid("a transaction with authorizations cannot create a contract")
	case len(d.BlobVersionedHashes) > 0:
		return ethrpc.Invalid("the transaction has blobs, which rollups do not take")
	}
	return nil
}

func (d *draft) fillFees(baseFee, suggestedTip *big.Int) {
	feeCap := cmp.Or(d.GasPrice, d.MaxFeePerGas).word()
	tip := cmp.Or(d.GasPrice, d.MaxPriorityFeePerGas).word()
	if tip == nil {
		tip = uint256.MustFromBig(suggestedTip)
		if feeCap != nil && feeCap.Lt(tip) {
			tip = feeCap
		}
	}
	if feeCap == nil {
		feeCap = uint256.MustFromBig(new(big.Int).Lsh(baseFee, 1))
		feeCap.Add(feeCap, tip)
	}
	d.MaxFeePerGas, d.MaxPriorityFeePerGas = (*quantity)(feeCap), (*quantity)(tip)
}

// call is the draft for eth_estimateGas.
func (d *draft) call() map[string]any {
	call := map[string]any{"from": d.From, "to": d.To, "value": (*hexutil.Big)(d.Value.big()), "input": d.Input}
	if len(d.AccessList) > 0 { // CrossL2Inbox takes a call without a price for a deposit
		call["accessList"], call["maxFeePerGas"] = d.AccessList, (*hexutil.Big)(d.MaxFeePerGas.big())
	}
	if len(d.AuthorizationList) > 0 {
		call["authorizationList"] = d.AuthorizationList
	}
	return call
}

// unpriced is the draft as a call of network.Preview.
func (d *draft) unpriced(c *network.Chain) *types.Transaction {
	free := *d
	free.Gas = new(input.Number(params.MaxTxGas))
	free.GasPrice, free.MaxFeePerGas, free.MaxPriorityFeePerGas = nil, new(quantity), new(quantity)
	return free.transaction(c)
}

func (d *draft) transaction(c *network.Chain) *types.Transaction {
	id, nonce, gas := c.ID.ID().ToBig(), uint64(*d.Nonce), uint64(*d.Gas)
	switch {
	case len(d.AuthorizationList) > 0:
		return types.NewTx(&types.SetCodeTx{
			ChainID: uint256.MustFromBig(id), Nonce: nonce, Gas: gas, To: *d.To, Value: d.Value.word(), Data: d.Input, AccessList: d.AccessList,
			GasFeeCap: d.MaxFeePerGas.word(), GasTipCap: d.MaxPriorityFeePerGas.word(), AuthList: d.AuthorizationList,
		})
	case d.GasPrice == nil:
		return types.NewTx(&types.DynamicFeeTx{
			ChainID: id, Nonce: nonce, Gas: gas, To: d.To, Value: d.Value.big(), Data: d.Input, AccessList: d.AccessList,
			GasFeeCap: d.MaxFeePerGas.big(), GasTipCap: d.MaxPriorityFeePerGas.big(),
		})
	case d.AccessList != nil:
		return types.NewTx(&types.AccessListTx{
			ChainID: id, Nonce: nonce, Gas: gas, To: d.To, Value: d.Value.big(), Data: d.Input, AccessList: d.AccessList, GasPrice: d.GasPrice.big(),
		})
	default:
		return types.NewTx(&types.LegacyTx{Nonce: nonce, Gas: gas, To: d.To, Value: d.Value.big(), Data: d.Input, GasPrice: d.GasPrice.big()})
	}
}

func (n *Node) fillTransaction(r *request) (any, error) {
	d, err := n.readDraft(r)
	if err != nil {
		return nil, err
	}
	if _, err := n.price(r.chain, d); err != nil {
		return nil, err
	}
	if d.Gas == nil {
		err := n.net.Ask(r.chain.Gateway, &d.Gas, "eth_estimateGas", d.call(), "pending")
		if err := n.explain.call("eth_estimateGas", question{chain: r.chain, call: d.call(), block: "pending"}, err); err != nil {
			return nil, err
		}
	}
	tx := d.transaction(r.chain)
	raw, err := tx.MarshalBinary()
	return map[string]any{"raw": hexutil.Bytes(raw), "tx": tx}, err
}
