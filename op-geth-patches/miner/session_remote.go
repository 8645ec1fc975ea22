// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package miner

import (
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
)

// RemoteReader is a state.Reader for which each read costs a round trip. It controls how the transactions on its state
// run, so that it can read in batches.
type RemoteReader interface {
	state.Reader
	// Expect announces the transactions that run next.
	Expect(txs []*types.Transaction)
	// Run runs a transaction of the block with this header and state, by calling apply. It may interrupt apply by a
	// panic in one of its reads. Then it has to recover and call undo, after which it may call apply again. It returns
	// an error only after undo or without apply, and the transaction is then not included.
	Run(header *types.Header, db *state.StateDB, tx *types.Transaction, apply, undo func()) error
}

// expect announces transactions, if the state is remote.
func (env *environment) expect(txs []*types.Transaction) {
	if remote, ok := env.state.Reader().(RemoteReader); ok {
		remote.Expect(txs)
	}
}

// applyOnState applies a transaction: once on a local state, and as its reader decides on a remote one.
func (miner *Miner) applyOnState(a *application) error {
	env := a.env
	remote, ok := env.state.Reader().(RemoteReader)
	if !ok {
		a.apply()
		return nil
	}
	undo := func() {
		a.revert()
		// The EVM has caches, such as that of the L1 fee's parameters, which the interrupted read may have left half set.
		block := core.NewEVMBlockContext(env.header, miner.chain, &env.coinbase, miner.chainConfig, env.state)
		block.GasRefunds = env.evm.Context.GasRefunds
		env.evm = vm.NewEVM(block, env.state, miner.chainConfig, env.evm.Config)
	}
	return remote.Run(env.header, env.state, a.tx, a.apply, undo)
}
