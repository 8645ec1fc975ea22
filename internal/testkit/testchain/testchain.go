// Package testchain runs a chain for tests, which puts each transaction into a block before it answers. It builds blocks
// synchronously: under load, Commit of op-geth's simulated backend can miss the builder's signal and wait for ever.
package testchain

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/p2p"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"
)

// Chain has the rules and the ID of params.AllDevChainProtocolChanges. Its blocks are a second apart.
type Chain struct {
	URL    string
	Client *ethclient.Client

	mu      sync.Mutex
	eth     *eth.Ethereum
	rpc     http.Handler
	lacking string

	held atomic.Bool
	sent atomic.Int64
}

// New runs a chain until the test ends.
func New(t *testing.T, alloc types.GenesisAlloc) *Chain {
	stack, err := node.New(&node.Config{P2P: p2p.Config{NoDiscovery: true, NoDial: true}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = stack.Close() })
	cfg := ethconfig.Defaults
	cfg.SyncMode = ethconfig.FullSync
	cfg.Genesis = &core.Genesis{Config: params.AllDevChainProtocolChanges, GasLimit: cfg.Miner.GasCeil, Alloc: alloc, Timestamp: 1_800_000_000}
	cfg.TxPool.NoLocals = true
	cfg.LogNoHistory = true
	c := &Chain{}
	c.eth, err = eth.New(stack, &cfg)
	require.NoError(t, err)
	require.NoError(t, stack.Start())
	c.rpc, err = stack.RPCHandler()
	require.NoError(t, err)
	require.NoError(t, c.Advance(time.Second))
	server := httptest.NewServer(http.HandlerFunc(c.serve))
	t.Cleanup(server.Close)
	c.URL = server.URL
	c.Client, err = ethclient.Dial(c.URL)
	require.NoError(t, err)
	t.Cleanup(c.Client.Close)
	return c
}

// Lack makes the chain's RPC refuse a method from now on.
func (c *Chain) Lack(method string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lacking = method
}

// Hold leaves transactions pending until Advance, or no longer.
func (c *Chain) Hold(held bool) { c.held.Store(held) }

// Sent returns how many calls of eth_sendRawTransaction the chain has handled.
func (c *Chain) Sent() int64 { return c.sent.Load() }

func (c *Chain) serve(out http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	c.mu.Lock()
	if c.lacking != "" {
		body = bytes.Replace(body, []byte(c.lacking), bytes.Repeat([]byte("_"), len(c.lacking)), 1)
	}
	c.mu.Unlock()
	r.Body = io.NopCloser(bytes.NewReader(body))
	answer := httptest.NewRecorder()
	c.rpc.ServeHTTP(answer, r)
	sends := bytes.Contains(body, []byte("eth_sendRawTransaction"))
	if sends {
		c.sent.Add(1)
	}
	if sends && !c.held.Load() {
		if err := c.Advance(time.Second); err != nil {
			http.Error(out, err.Error(), http.StatusInternalServerError)
			return
		}
	}
	_, _ = out.Write(answer.Body.Bytes())
}

// Advance makes a block with the pending transactions, so long after the last one.
func (c *Chain) Advance(d time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	pool, head := c.eth.TxPool(), c.eth.BlockChain().CurrentBlock()
	if err := pool.Sync(); err != nil {
		return err
	}
	args := &miner.BuildPayloadArgs{
		Parent: head.Hash(), Timestamp: head.Time + uint64(d/time.Second), NoTxPool: true, Withdrawals: types.Withdrawals{}, BeaconRoot: new(common.Hash),
	}
	pending, _ := pool.Content()
	for _, txs := range pending {
		args.Transactions = append(args.Transactions, txs...)
	}
	payload, err := c.eth.Miner().BuildPayload(context.Background(), args, false)
	if err != nil {
		return err
	}
	built := payload.ResolveFull()
	block, err := engine.ExecutableDataToBlock(*built.ExecutionPayload, nil, args.BeaconRoot, built.Requests, params.AllDevChainProtocolChanges)
	if err != nil {
		return err
	}
	if _, err := c.eth.BlockChain().InsertChain(types.Blocks{block}); err != nil {
		return err
	}
	c.eth.BlockChain().SetFinalized(block.Header())
	return pool.Sync()
}
