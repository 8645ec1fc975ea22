package pinned

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// Override is an account in the state overrides of eth_call. What is nil stays.
type Override struct {
	Nonce                   *hexutil.Uint64
	Balance                 *hexutil.U256
	Code                    *hexutil.Bytes
	State, StateDiff        map[common.Hash]common.Hash
	MovePrecompileToAddress *common.Address
}

// UnmarshalJSON refuses a field that would be ignored.
func (o *Override) UnmarshalJSON(data []byte) error {
	type fields Override
	return ethrpc.DecodeKnown(data, (*fields)(o))
}

// Overrides are by account.
type Overrides map[common.Address]Override

// Check refuses what cannot be applied.
func (all Overrides) Check() error {
	for account, o := range all {
		if o.State != nil && o.StateDiff != nil {
			return fmt.Errorf("account %s has both state and stateDiff: expected one of them", account)
		} else if o.MovePrecompileToAddress != nil {
			return fmt.Errorf("a call to another chain cannot move the precompile %s", account)
		}
	}
	return nil
}

type slot struct {
	account common.Address
	key     common.Hash
}

// reader is the state.Reader of one query. It asks for each value once, and for none after an error.
type reader struct {
	ctx       context.Context
	ask       func(ctx context.Context, out any, method string, args ...any) error
	chain     uint64
	hash      common.Hash
	overrides Overrides
	accounts  map[common.Address]*Override
	slots     map[slot]common.Hash
	hashes    map[uint64]common.Hash
	reads     uint64
	err       error
}

func (r *reader) read(out any, method string, args ...any) {
	if r.err != nil {
		return
	}
	r.reads++
	if err := r.ask(r.ctx, out, method, args...); err != nil {
		r.err = fmt.Errorf("the client of chain %d does not give the state of block %s: %w", r.chain, r.hash, err)
	}
}

func (r *reader) at() any { return map[string]any{"blockHash": r.hash} }

// field reads one of an account, unless it is given.
func field[T any](r *reader, given *T, method string, account common.Address) *T {
	if given == nil {
		given = new(T)
		r.read(given, method, account, r.at())
	}
	return given
}

func (r *reader) account(address common.Address) *Override {
	if o := r.overrides[address]; r.accounts[address] == nil {
		r.accounts[address] = &Override{
			Nonce:   field(r, o.Nonce, "eth_getTransactionCount", address),
			Balance: field(r, o.Balance, "eth_getBalance", address),
			Code:    field(r, o.Code, "eth_getCode", address),
		}
	}
	return r.accounts[address]
}

func (r *reader) Account(address common.Address) (*types.StateAccount, error) {
	a := r.account(address)
	balance := uint256.Int(*a.Balance)
	if _, given := r.overrides[address]; !given && *a.Nonce == 0 && balance.IsZero() && len(*a.Code) == 0 {
		return nil, r.err
	}
	return &types.StateAccount{Nonce: uint64(*a.Nonce), Balance: &balance, Root: types.EmptyRootHash, CodeHash: crypto.Keccak256(*a.Code)}, r.err
}

func (r *reader) Storage(address common.Address, key common.Hash) (common.Hash, error) {
	o := r.overrides[address]
	if value, given := o.StateDiff[key]; given {
		return value, nil
	} else if o.State != nil {
		return o.State[key], nil
	}
	value, known := r.slots[slot{address, key}]
	if !known {
		r.read(&value, "eth_getStorageAt", address, key, r.at())
		r.slots[slot{address, key}] = value
	}
	return value, r.err
}

func (r *reader) Code(address common.Address, _ common.Hash) []byte { return *r.account(address).Code }

func (r *reader) CodeSize(address common.Address, hash common.Hash) int {
	return len(r.Code(address, hash))
}

func (r *reader) Has(address common.Address, hash common.Hash) bool {
	return r.CodeSize(address, hash) > 0
}

func (r *reader) hashOf(number uint64) common.Hash {
	if _, known := r.hashes[number]; !known {
		var b struct{ Hash common.Hash }
		r.read(&b, "eth_getBlockByNumber", hexutil.Uint64(number), false)
		r.hashes[number] = b.Hash
	}
	return r.hashes[number]
}
