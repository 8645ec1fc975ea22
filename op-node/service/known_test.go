package service

import (
	"cmp"
	"context"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/bundlegossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Each chain is asked about its own transactions. One whose engine hangs holds up a bundle once, and
// the other chain's not at all.
func TestKnown(t *testing.T) {
	key := enginetest.Accounts(1)[0]
	a, b := enginefake.New(901, 7, key.Addr), enginefake.New(902, 8, key.Addr)
	now := time.Unix(1000, 0)
	k := newKnown(map[sequence.ChainID]engine.Engine{901: a, 902: b}, func() time.Time { return now }, log.NewLogger(log.DiscardHandler()))
	raw := enginefake.Tx(key.Key, 902, 0)
	b.AddToPool(raw)
	txs := []bundlepool.Sent{
		{Chain: 902, Hash: crypto.Keccak256Hash(raw), Sender: key.Addr}, {Chain: 901, Hash: common.Hash{1}, Sender: key.Addr}, {Chain: 903, Hash: common.Hash{1}},
	}
	rich := new(big.Int).Lsh(common.Big1, 80)
	require.Equal(t, []bundlepool.Known{{At: 8, Balance: rich, Public: true}, {At: 7, Balance: rich}, {}}, k.ask(txs))

	calls := 0
	a.SetHook(func(ctx context.Context, _ string) error {
		calls++
		<-ctx.Done()
		return ctx.Err()
	})
	for range 3 {
		require.Equal(t, []bundlepool.Known{{At: 8, Balance: rich, Public: true}, {}, {}}, k.ask(txs))
	}
	require.Equal(t, 1, calls)
	a.SetHook(nil)
	now = now.Add(knownPause)
	require.Equal(t, []bundlepool.Known{{At: 8, Balance: rich, Public: true}, {At: 7, Balance: rich}, {}}, k.ask(txs))
}

// slowLooker answers after a delay. A sender's nonce is the first byte of its address, and the block's time is the call's number.
type slowLooker struct {
	engine.Engine
	delay time.Duration
	calls atomic.Uint64
}

func (e *slowLooker) Look(ctx context.Context, txs []engine.Sent) (*engine.Looked, error) {
	out := &engine.Looked{Time: e.calls.Add(1)}
	for _, tx := range txs {
		out.Transactions = append(out.Transactions, engine.Seen{Nonce: uint64(tx.Sender[0])})
	}
	select {
	case <-time.After(e.delay):
		return out, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Bundles that arrive during a call share the next one, and each gets its own answers. One more does not fit, and does not wait.
func TestKnownSharesCalls(t *testing.T) {
	const bundles = 1 + maxShared/2 + 1
	arrive := func(e *slowLooker) (got [bundles][]bundlepool.Known, took time.Duration) {
		k := newKnown(map[sequence.ChainID]engine.Engine{901: e}, time.Now, log.NewLogger(log.DiscardHandler()))
		start := time.Now()
		var wg sync.WaitGroup
		for i := range byte(bundles) {
			wg.Go(func() {
				got[i] = k.ask([]bundlepool.Sent{{Chain: 901, Sender: common.Address{i}}, {Chain: 902}, {Chain: 901, Sender: common.Address{100 + i}}})
			})
			synctest.Wait()
		}
		wg.Wait()
		return got, time.Since(start)
	}
	bubble.Test(t, func(t *testing.T) {
		slow := &slowLooker{delay: knownTime - 1}
		got, took := arrive(slow)
		require.Equal(t, 2*slow.delay, took)
		for i := range uint64(bundles) {
			call := cmp.Or(map[uint64]sequence.Slot{0: 1, bundles - 1: 2}[i], 3)
			require.Equal(t, []bundlepool.Known{{Nonce: i, At: call}, {}, {Nonce: 100 + i, At: call}}, got[i])
		}

		got, took = arrive(&slowLooker{delay: time.Hour})
		require.Equal(t, knownTime, took, "those who have waited do not ask an engine that hangs")
		for _, answers := range got {
			require.Equal(t, make([]bundlepool.Known, 3), answers)
		}
	})
}

// What an operator refuses because of its own newest block says nothing about the peer that passed it on.
func TestUsedNoncesOfPeers(t *testing.T) {
	cfg := bundlepool.DefaultConfig(901)
	cfg.Known = func(txs []bundlepool.Sent) []bundlepool.Known {
		out := make([]bundlepool.Known, len(txs))
		for i := range out {
			out[i].Nonce = 1
		}
		return out
	}
	p := bundlepool.New(cfg, log.NewLogger(log.DiscardHandler()))
	p.Advance(testSlot)
	var g cometbft.Config
	bundlegossip.Receiver{Pool: p, MaxBytes: 1 << 20, Refunds: refund.Off{}}.Attach(&g)
	err := g.OnBundle(testBundle(0, testSlot+5).Encode())
	require.ErrorIs(t, err, cometbft.ErrNotNow)
	require.ErrorIs(t, err, bundlepool.ErrNonceUsed)
	require.NoError(t, g.OnBundle(testBundle(1, testSlot+5).Encode()))
}
