package stock

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/rpc"
)

// plenty is a balance that pays for any transaction, in wei.
var plenty = new(big.Int).Lsh(common.Big1, 128)

// trace has the client run a transaction on the layer with some changes, and notes what it reads there. Only keys are
// taken from the answer, so a wrong or missing one costs nothing but time.
//
// debug_traceCall runs it in the block with this header. A client that does not serve it is asked for an access list,
// which is made in the parent block: that misses keys which depend on the block's number or time.
func (s *scout) trace(ctx context.Context, header *types.Header, signer types.Signer, tx *types.Transaction, changed values) {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	from, err := types.Sender(signer, tx)
	if err != nil {
		return
	}
	call := callArgs{
		From: from, To: tx.To(), Gas: hexutil.Uint64(tx.Gas()), Value: (*hexutil.Big)(tx.Value()), Input: tx.Data(),
		AccessList: tx.AccessList(), Authorizations: tx.SetCodeAuthorizations(),
	}
	if !tx.IsDepositTx() {
		call.FeeCap = (*hexutil.Big)(tx.GasFeeCap())
		call.Tip = (*hexutil.Big)(tx.GasTipCap())
	}
	state := s.overrides(changed)
	balance := s.block.GetBalance(from).ToBig()
	state.of(from).Balance = (*hexutil.Big)(balance.Add(balance, cmp.Or(tx.Mint(), common.Big0)))
	if miner.IsProbe(tx) { // as miner.Sponsor
		balance.Add(balance, plenty)
		state.of(from).Code = &hexutil.Bytes{}
	}
	at := rpc.BlockNumberOrHashWithHash(s.layer.ask(), false)

	var touched map[common.Address]struct{ Storage map[common.Hash]common.Hash }
	err = s.rpc.CallContext(ctx, &touched, "debug_traceCall", call, at, map[string]any{
		"tracer": "prestateTracer", "tracerConfig": map[string]any{"disableCode": true}, "stateOverrides": state,
		"blockOverrides": map[string]any{
			"number": (*hexutil.Big)(header.Number), "time": hexutil.Uint64(header.Time), "gasLimit": hexutil.Uint64(header.GasLimit),
			"feeRecipient": header.Coinbase, "prevRandao": header.MixDigest, "baseFeePerGas": (*hexutil.Big)(header.BaseFee),
		},
	})
	for addr, account := range touched {
		s.noteAccount(addr)
		for key := range account.Storage {
			s.noteSlot(slot{addr, key})
		}
	}
	if _, answered := errors.AsType[rpc.Error](err); !answered {
		return
	}

	// The parent has another base fee, and op-geth insists on one. So the client chooses the fees, and the sender can pay.
	call.FeeCap = nil
	call.Tip = nil
	balance.Add(balance, plenty)
	var made struct{ AccessList types.AccessList }
	if s.rpc.CallContext(ctx, &made, "eth_createAccessList", call, at, state) != nil {
		return
	}
	for _, entry := range made.AccessList {
		s.noteAccount(entry.Address)
		for _, key := range entry.StorageKeys {
			s.noteSlot(slot{entry.Address, key})
		}
	}
}

// callArgs are a transaction as eth_call takes it.
type callArgs struct {
	From           common.Address               `json:"from"`
	To             *common.Address              `json:"to,omitempty"`
	Gas            hexutil.Uint64               `json:"gas"`
	FeeCap         *hexutil.Big                 `json:"maxFeePerGas,omitempty"`
	Tip            *hexutil.Big                 `json:"maxPriorityFeePerGas,omitempty"`
	Value          *hexutil.Big                 `json:"value"`
	Input          hexutil.Bytes                `json:"input"`
	AccessList     types.AccessList             `json:"accessList,omitempty"`
	Authorizations []types.SetCodeAuthorization `json:"authorizationList,omitempty"`
}

// overrides are changes of a state, as eth_call takes them.
type overrides map[common.Address]*override

type override struct {
	Nonce   *hexutil.Uint64             `json:"nonce,omitempty"`
	Balance *hexutil.Big                `json:"balance,omitempty"`
	Code    *hexutil.Bytes              `json:"code,omitempty"`
	Slots   map[common.Hash]common.Hash `json:"stateDiff,omitempty"`
}

func (o overrides) of(addr common.Address) *override {
	if o[addr] == nil {
		o[addr] = &override{Slots: map[common.Hash]common.Hash{}}
	}
	return o[addr]
}

// overrides converts changes of the scout's block.
func (s *scout) overrides(changed values) overrides {
	out := overrides{}
	for addr, a := range changed.accounts {
		a = cmp.Or(a, types.NewEmptyStateAccount())
		o := out.of(addr)
		o.Nonce = (*hexutil.Uint64)(&a.Nonce)
		o.Balance = (*hexutil.Big)(a.Balance.ToBig())
		was, _ := s.noteAccount(addr)
		if !bytes.Equal(cmp.Or(was, types.NewEmptyStateAccount()).CodeHash, a.CodeHash) {
			o.Code = new(hexutil.Bytes(s.block.GetCode(addr)))
		}
	}
	for at, v := range changed.slots {
		out.of(at.account).Slots[at.key] = v
	}
	return out
}
