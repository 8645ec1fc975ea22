package syncrouter

import (
	"fmt"
	"math/big"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
)

// Install changes a chain's genesis state as the deployment would. It runs the deployment, because constructors
// set immutables and create other contracts.
func (c *InitCode) Install(chain *big.Int, alloc types.GenesisAlloc) error {
	proxy := predeploys.DeterministicDeploymentProxyAddr
	if len(alloc[proxy].Code) == 0 {
		return errNoProxy
	}
	db, err := load(alloc)
	if err != nil {
		return err
	}
	// Hooks also report writes that are reverted later, so only the keys are taken from them.
	written := map[common.Address][]common.Hash{}
	hooks := &tracing.Hooks{
		OnNonceChange:   func(a common.Address, _, _ uint64) { written[a] = append([]common.Hash{}, written[a]...) },
		OnStorageChange: func(a common.Address, slot, _, _ common.Hash) { written[a] = append(written[a], slot) },
	}
	rules := *params.MergedTestChainConfig
	rules.ChainID = chain
	block := vm.BlockContext{CanTransfer: core.CanTransfer, Transfer: core.Transfer, BlockNumber: new(big.Int), BaseFee: new(big.Int), Random: new(common.Hash)}
	evm := vm.NewEVM(block, state.NewHookedState(db, hooks), &rules, vm.Config{})
	for _, p := range c.parts {
		if _, _, err := evm.Call(common.Address{}, proxy, p.code.Calldata(), params.MaxTxGas, new(uint256.Int)); err != nil {
			return fmt.Errorf("deploying %s: %w", p.Name, err)
		}
		if db.GetCodeSize(p.Address) == 0 {
			return fmt.Errorf("deploying %s: it left no code", p.Name)
		}
	}
	for address, slots := range written {
		account := types.Account{Code: db.GetCode(address), Nonce: db.GetNonce(address), Balance: db.GetBalance(address).ToBig(), Storage: alloc[address].Storage}
		if account.Storage == nil && len(slots) > 0 {
			account.Storage = map[common.Hash]common.Hash{}
		}
		for _, slot := range slots {
			account.Storage[slot] = db.GetState(address, slot)
		}
		alloc[address] = account
	}
	return nil
}

func load(alloc types.GenesisAlloc) (*state.StateDB, error) {
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	if err != nil {
		return nil, err
	}
	for address, account := range alloc {
		db.SetCode(address, account.Code, tracing.CodeChangeGenesis)
		db.SetNonce(address, account.Nonce, tracing.NonceChangeGenesis)
		if account.Balance != nil {
			db.SetBalance(address, uint256.MustFromBig(account.Balance), tracing.BalanceIncreaseGenesisBalance)
		}
		for slot, value := range account.Storage {
			db.SetState(address, slot, value)
		}
	}
	return db, nil
}
