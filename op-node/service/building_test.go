package service

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/switches"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// toldBuilder passes on what it is told.
type toldBuilder chan string

func (b toldBuilder) SetMaxDASize(tx, block *big.Int) { b <- fmt.Sprint("data ", tx, block) }

func (b toldBuilder) SetMinTip(wei *big.Int) error {
	b <- fmt.Sprint("tip ", wei)
	return nil
}

func (b toldBuilder) SendConditional(_ context.Context, tx *types.Transaction, cond *types.TransactionConditional) error {
	if cond.BlockNumberMax == nil {
		return engine.ErrCondition
	}
	b <- fmt.Sprint("nonce ", tx.Nonce(), " until ", cond.BlockNumberMax)
	return nil
}

func TestBuildingRPC(t *testing.T) {
	store, err := switches.Open(t.TempDir())
	require.NoError(t, err)
	builders := blockBuilders{switches: store}
	told := make(toldBuilder, 1)
	require.NoError(t, builders.add(901, told))
	h, err := builders.handler([]sequence.ChainID{901, 902}, "", log.NewLogger(log.DiscardHandler()))
	require.NoError(t, err)
	defer h.Stop()
	server := httptest.NewServer(h)
	defer server.Close()
	call := func(chain string, result any, method string, args ...any) error {
		c, err := gethrpc.Dial(server.URL + "/" + chain)
		require.NoError(t, err)
		defer c.Close()
		return c.CallContext(t.Context(), result, method, args...)
	}
	code := func(err error) int {
		var coded gethrpc.Error
		require.ErrorAs(t, err, &coded)
		return coded.ErrorCode()
	}

	var done bool
	require.NoError(t, call("901", &done, "miner_setMaxDASize", hexutil.Uint64(300), hexutil.Uint64(2000)))
	require.True(t, done, "or op-batcher repeats it")
	require.Equal(t, "data 300 2000", <-told)
	require.NoError(t, call("901", nil, "miner_setGasPrice", "0x10"))
	require.Equal(t, "tip 16", <-told)
	err = call("902", nil, "miner_setMaxDASize", "0x0", "0x0")
	require.ErrorContains(t, err, "does not build the blocks of chain 902")
	require.False(t, eth.ErrorCode(code(err)).IsGenericRPCError(), "op-batcher would exit")

	raw := enginetest.NewChain(901, 1).Transfer(0, 7, common.Address{1})
	var hash common.Hash
	send := func(cond string) error {
		return call("901", &hash, "eth_sendRawTransactionConditional", hexutil.Bytes(raw), json.RawMessage(cond))
	}
	require.NoError(t, send(`{"blockNumberMax":"0x9"}`))
	require.Equal(t, "nonce 7 until 9", <-told)
	require.Equal(t, enginetest.Decode(t, raw).Hash(), hash)
	require.Equal(t, params.TransactionConditionalRejectedErrCode, code(send(`{}`)))
	require.ErrorContains(t, send(`{"blockMax":"0x9"}`), "blockMax")
	require.ErrorContains(t, send(`{"knownAccounts":{"`+common.Address{1}.Hex()+`":null}}`), "is null")
}
