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

package js

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"
)

// Code belongs to a cache that blocks are run with, and an output can be a precompile's constant.
func TestScriptWritesOnlyToCopies(t *testing.T) {
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	require.NoError(t, err)
	to, input, output := common.Address{1}, []byte{1}, []byte{1}
	db.SetCode(to, []byte{1}, tracing.CodeChangeUnspecified)

	const script = `{fault: function() {}, result: function(ctx, db) {
		db.getCode(ctx.to)[0] = 2; ctx.input[0] = 2; ctx.output[0] = 2; return 0 }}`
	tracer, err := newJsTracer(script, nil, nil, params.TestChainConfig)
	require.NoError(t, err)
	evm := vm.NewEVM(testCtx().blockCtx, db, params.TestChainConfig, vm.Config{})
	tracer.OnTxStart(evm.GetVMContext(), types.NewTx(&types.LegacyTx{GasPrice: big.NewInt(1)}), common.Address{})
	tracer.OnEnter(0, byte(vm.CALL), common.Address{}, to, input, 0, new(big.Int))
	tracer.OnExit(0, output, 0, nil, false)
	_, err = tracer.GetResult()
	require.NoError(t, err)

	require.Equal(t, []byte{1}, db.GetCode(to), "code")
	require.Equal(t, []byte{1}, input, "input")
	require.Equal(t, []byte{1}, output, "output")
}
