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
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/consensus/ethash"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/params"
)

func TestResolveReturnsIfEveryBuildFails(t *testing.T) {
	w, b := newTestWorker(t, params.TestChainConfig, ethash.NewFaker(), rawdb.NewMemoryDatabase(), 0)
	args := newPayloadArgs(b.chain.CurrentBlock().Hash(), params.TestChainConfig)
	args.NoTxPool = false
	args.Timestamp = 1         // building then ends after 2 s
	args.Transactions = newTxs // its nonce is too high
	payload, err := w.buildPayload(context.Background(), args, false)
	require.NoError(t, err)

	resolved := make(chan *engine.ExecutionPayloadEnvelope, 1)
	go func() { resolved <- payload.Resolve() }()
	select {
	case envelope := <-resolved:
		require.Nil(t, envelope)
	case <-time.After(20 * time.Second):
		t.Fatal("Resolve waits for a block that nothing builds")
	}
}
