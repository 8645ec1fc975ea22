package synccall_test

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A batcher's throttle leaves no room for carriers. What replaces a remote transaction and calls nobody needs none.
func TestCancellationRunsWhileThrottled(t *testing.T) {
	n := newNode(t, 0)
	home := n.rollups[chainA].Engine()
	for round, ordering := range []builder.BundleOrder{builder.Arrival, builder.Auction} {
		n.leader.BundleOrder = ordering
		users := wallets[10*round:]
		replacements := []order{
			{from: users[0], to: users[0].Addr, gas: params.TxGas},
			{from: users[1], to: users[1].Addr, gas: 100_000},
			{from: users[2], to: staysPut, gas: 100_000},
			{from: users[3], to: fallsBack, gas: 200_000},
		}
		require.NoError(t, engine.Throttle(n.ctx, home, 150, 2000, time.Hour))
		var replaced, sent []*types.Transaction
		for _, o := range replacements {
			remote := order{from: o.from, to: counts, gas: 200_000, tip: wide(params.GWei)}.signed(chainA)
			require.NoError(t, n.send(remote))
			replaced = append(replaced, remote)
		}
		n.block()
		for _, o := range replacements {
			o.tip = wide(2 * params.GWei)
			sent = append(sent, o.signed(chainA))
			require.NoError(t, n.send(sent[len(sent)-1]))
		}
		n.block()
		for i, tx := range sent[:3] {
			require.NotNil(t, n.receipt(tx), "%s: replacement %d", ordering, i)
		}
		require.Nil(t, n.receipt(sent[3]), "%s: one that calls another chain has run alone", ordering)

		require.NoError(t, engine.Throttle(n.ctx, home, 0, 0, time.Hour))
		for range 3 {
			n.block()
		}
		require.NotNil(t, n.receipt(sent[3]))
		for _, tx := range replaced {
			require.Nil(t, n.receipt(tx))
		}
	}
}

// An unpatched client keeps a transaction that a fill rejects, and op-node forgets the rejection.
func TestDroppedStaysOutOfAnUnpatchedClientsBlocks(t *testing.T) {
	n := newNode(t, 0)
	home := n.rollups[chainA]
	tx := order{from: wallets[0], to: fallsBack, gas: 200_000, tip: wide(params.GWei), insists: true}.signed(chainA)
	require.NoError(t, n.send(tx))
	before := home.head.Number
	n.block()
	require.NotNil(t, n.receipt(tx))
	n.reorg(before)
	n.pool.Advance(n.slot + 1000) // beyond its expiry
	_, err := n.gateway.TransactionReceipt(n.ctx, tx.Hash())
	require.ErrorContains(t, err, "was dropped and cost nothing")
	plain := order{from: wallets[1], to: enginetest.Log, gas: 100_000, tip: wide(params.GWei)}.signed(chainA)
	require.NoError(t, n.send(plain))

	day := n.pool.Slot()
	for range 3 {
		day += bundlepool.DefaultConfig().UndoneRetention + 1
		n.pool.Advance(day)
		n.pool.Weed(day)
		n.restart()
		client := must(stock.Dial(n.ctx, stock.Config{Rollup: home.Rollup, Auth: home.AuthHTTPEndpoint(), JWT: jwtSecret, Public: home.HTTPEndpoint(), Log: testflags.Log(t)}))
		wait.Until(t, func() bool { return client.Pooled(tx.Hash()) && client.Pooled(plain.Hash()) })
		session := must(client.Open(n.ctx, home.head.ID(), home.Attributes(home.head)))
		n.task.Blocks = []*builder.Block{{Chain: home.ID, Session: timed{session, n.clock, n.megagas}, Synchronous: true}}
		now := n.clock.Now()
		n.task.Times = builder.Times{Fill: now, Cut: now.Add(time.Second), MinFill: 50 * time.Millisecond}
		built := must(n.leader.Build(n.ctx, n.task))
		require.Len(t, built.Steps, 1)
		require.Equal(t, [][]byte{must(plain.MarshalBinary())}, built.Steps[0].Transactions)
		require.NoError(t, session.Discard(n.ctx))
		client.Close()
	}
}
