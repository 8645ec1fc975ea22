// Package stake talks to a set's contracts on L1: OperatorRegistry or OperatorRegistryV2, and the distributor that it creates.
package stake

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/lmittmann/w3"
)

// ErrNoContract says that an address has no code in the block that was asked about.
var ErrNoContract = errors.New("no contract is there")

// Caller is an L1 node. *ethclient.Client implements it.
type Caller interface {
	CallContract(ctx context.Context, call ethereum.CallMsg, block *big.Int) ([]byte, error)
}

// Contract is a contract as of one L1 block.
type Contract struct {
	L1      Caller
	Address common.Address
	Block   *big.Int // nil: the latest
}

// Finalized returns the contract as of L1's newest final block.
func (c Contract) Finalized() Contract {
	c.Block = big.NewInt(int64(rpc.FinalizedBlockNumber))
	return c
}

// read calls a view function, and decodes its results into out.
func (c Contract) read(ctx context.Context, f *w3.Func, args []any, out ...any) error {
	_, err := c.readRaw(ctx, f, args, out...)
	return err
}

// readRaw also returns the answer, which may have more results than f.
func (c Contract) readRaw(ctx context.Context, f *w3.Func, args []any, out ...any) ([]byte, error) {
	data, err := f.EncodeArgs(args...)
	if err == nil {
		data, err = c.L1.CallContract(ctx, ethereum.CallMsg{To: &c.Address, Data: data}, c.Block)
	}
	if err == nil && len(data) == 0 {
		err = ErrNoContract
	}
	if err == nil {
		err = f.DecodeReturns(data, out...)
	}
	if err != nil {
		return nil, fmt.Errorf("%s of %s on L1: %w", f.Signature, c.Address, err)
	}
	return data, nil
}

var funcSetID = w3.MustNewFunc("SET_ID()", "bytes32")

// SetID returns the ID of the set that a registry is for.
func (c Contract) SetID(ctx context.Context) (id common.Hash, err error) {
	err = c.read(ctx, funcSetID, nil, &id)
	return id, err
}
