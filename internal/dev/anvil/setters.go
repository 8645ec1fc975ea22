package anvil

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

func (*Node) setBalance(r *request) (any, error) {
	var account common.Address
	var wei quantity
	if err := r.decode(2, &account, &wei); err != nil {
		return nil, err
	}
	return nil, r.chain.Edit(func(db *state.StateDB) { db.SetBalance(account, wei.word(), tracing.BalanceChangeUnspecified) }, account)
}

func (*Node) setCode(r *request) (any, error) {
	var account common.Address
	var code hexutil.Bytes
	if err := r.decode(2, &account, &code); err != nil {
		return nil, err
	}
	return nil, r.chain.Edit(func(db *state.StateDB) { db.SetCode(account, code, tracing.CodeChangeUnspecified) }, account)
}

func (*Node) setNonce(r *request) (any, error) {
	var account common.Address
	var nonce input.Number
	if err := r.decode(2, &account, &nonce); err != nil {
		return nil, err
	}
	return nil, r.chain.Edit(func(db *state.StateDB) { db.SetNonce(account, uint64(nonce), tracing.NonceChangeUnspecified) }, account)
}

func (*Node) setStorageAt(r *request) (any, error) {
	var account common.Address
	var key quantity
	var value common.Hash
	if err := r.decode(3, &account, &key, &value); err != nil {
		return nil, err
	}
	return true, r.chain.Edit(func(db *state.StateDB) { db.SetState(account, key.word().Bytes32(), value) }, account)
}

func (*Node) setNextBlockBaseFee(r *request) (any, error) {
	var wei input.Number
	if err := r.decode(1, &wei); err != nil {
		return nil, err
	}
	r.chain.SetNextBaseFee(new(big.Int).SetUint64(uint64(wei)))
	return nil, nil
}
