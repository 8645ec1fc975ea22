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

package catalyst

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/rawdb"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
)

// loseEcho takes a contract's code out of the database, before anything has read it.
func loseEcho(n *opNode) (mend func()) {
	code := opAlloc()[opEcho].Code
	hash := crypto.Keccak256Hash(code)
	rawdb.DeleteCode(n.eth.ChainDb(), hash)
	return func() { rawdb.WriteCode(n.eth.ChainDb(), hash, code) }
}

func echoAttrs(n *opNode) *engine.PayloadAttributes {
	attrs := n.attrs(n.head(), opCall(0, 0, opEcho, 100_000, nil))
	attrs.NoTxPool = true
	return attrs
}

// requireRetryable wants an error after which op-node asks again, and does not drop the batch.
func requireRetryable(t *testing.T, err error) {
	t.Helper()
	var coded rpc.Error
	require.ErrorAs(t, err, &coded)
	require.Equal(t, engine.GenericServerError.ErrorCode(), coded.ErrorCode())
}

func TestNoBlockIsBuiltOnAFailedRead(t *testing.T) {
	n := startOpNode(t, opNodeOptions{})
	mend := loseEcho(n)
	_, err := n.api.ForkchoiceUpdatedV3(context.Background(), engine.ForkchoiceStateV1{HeadBlockHash: n.head().Hash()}, echoAttrs(n))
	requireRetryable(t, err)

	mend()
	n.accept(n.build(echoAttrs(n)))
}

func TestAFailedReadMakesNoBlockInvalid(t *testing.T) {
	builder, n := startOpNode(t, opNodeOptions{}), startOpNode(t, opNodeOptions{})
	env := builder.build(echoAttrs(builder))
	mend := loseEcho(n)
	_, err := n.api.NewPayloadV4(context.Background(), *env.ExecutionPayload, []common.Hash{}, env.ParentBeaconBlockRoot, []hexutil.Bytes{})
	requireRetryable(t, err)

	mend()
	n.accept(env)
}
