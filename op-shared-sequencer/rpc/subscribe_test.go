package rpc

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// streaming is a node with a feed, over a connection that takes notifications.
type streaming struct {
	t    *testing.T
	feed *stream.Feed
	pool *bundlepool.Pool
	raw  *gethrpc.Client
}

func newStreaming(t *testing.T, cfg stream.Config) *streaming {
	logger := testflags.Log(t)
	s := &streaming{t: t, feed: stream.New(cfg, stream.NoMetrics{}, logger)}
	t.Cleanup(s.feed.Close)
	limits := bundlepool.DefaultConfig(chainA, chainB)
	limits.Watcher = s.feed
	s.pool = bundlepool.New(limits, logger)
	s.pool.Advance(now)
	s.feed.Watch(s.pool)
	api, err := NewAPI(Config{SlotSeconds: 1, Chains: []sequence.ChainID{chainA, chainB}}, s.pool, new(fakeSimulator), new(fakeStatus), new(fakeAgreement), s.feed)
	require.NoError(t, err)
	s.raw, err = newHandler(t, api).DialInProc()
	require.NoError(t, err)
	t.Cleanup(s.raw.Close)
	return s
}

// listen subscribes, and returns the notifications.
func (s *streaming) listen(args ...any) chan json.RawMessage {
	s.t.Helper()
	notes := make(chan json.RawMessage, 64)
	sub, err := s.raw.Subscribe(context.Background(), Namespace, notes, args...)
	require.NoError(s.t, err)
	s.t.Cleanup(sub.Unsubscribe)
	return notes
}

// next decodes the next notification.
func next[T any](t *testing.T, notes chan json.RawMessage) (out T) {
	t.Helper()
	n := wait.Next(t, notes)
	require.NoError(t, json.Unmarshal(n, &out), "%s", n)
	return out
}

// committed is a subblock with a transaction on chain A.
func committed(t *testing.T, nonce uint64) slots.Committed {
	raw := signed(t, chainA, nonce)
	sub := &sequence.Subblock{
		Slot: now, Index: 1, Steps: []sequence.Step{{Chain: chainA, Transactions: [][]byte{raw}}},
		Results: []sequence.Result{{Chain: chainA, Transactions: 2, GasUsed: 50_000}},
	}
	return slots.Committed{
		Subblock: sub, Hash: sub.Hash(), Results: [][]engine.TxResult{{{Hash: crypto.Keccak256Hash(raw), Raw: raw, Status: 1, GasUsed: 21_000}}},
		Blocks: []slots.CommittedBlock{{Chain: chainA, Header: engine.Header{Number: 9, BaseFee: common.Big1}}},
	}
}

func TestSubscribe(t *testing.T) {
	s := newStreaming(t, stream.Config{})
	subblocks := s.listen("subblocks")
	all := s.listen("receipts", map[string]any{"chainId": "0x385"})
	one := s.listen("receipts", map[string]any{"chainId": "0x385", "transactionHashes": []common.Hash{crypto.Keccak256Hash(signed(t, chainA, 2))}})
	none := s.listen("receipts", map[string]any{"chainId": "0x386"})
	bundles := s.listen("bundles")
	bundle := s.listen("bundles", map[string]any{"bundleHash": common.Hash{1}})
	for n := range uint64(3) {
		s.feed.SubblockCommitted(committed(t, n))
		got := next[struct {
			Slot   string
			Chains []struct{ Transactions []common.Hash }
		}](t, subblocks)
		require.Equal(t, fmt.Sprintf("0x%x", uint64(now)), got.Slot)
		want := crypto.Keccak256Hash(signed(t, chainA, n))
		require.Equal(t, []common.Hash{want}, got.Chains[0].Transactions)
		receipts := next[[]struct{ TransactionHash common.Hash }](t, all)
		require.Len(t, receipts, 1)
		require.Equal(t, want, receipts[0].TransactionHash)
	}
	require.Len(t, next[[]struct{ TransactionHash common.Hash }](t, one), 1)

	b, err := (&BundleArgs{Items: []ItemArgs{Transaction(chainA, signed(t, chainA, 7))}}).bundle(now, &Config{SlotSeconds: 1, DefaultSlots: 3})
	require.NoError(t, err)
	own := s.listen("bundles", map[string]any{"bundleHash": b.Hash()})
	hash, err := s.pool.Add(b)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Pending, next[BundleStatus](t, own).State)
	ran := bundlepool.ItemResult{Chain: chainA, BlockNumber: 9, TxHash: crypto.Keccak256Hash(signed(t, chainA, 7)), Status: 1}
	require.NoError(t, s.pool.Done(hash, bundlepool.Outcome{Kind: bundlepool.Execute, Result: bundlepool.BundleResult{Slot: now, Items: []bundlepool.ItemResult{ran}}}))
	require.Equal(t, bundlepool.Executed, next[BundleStatus](t, own).State)
	st := next[BundleStatus](t, bundles)
	require.Equal(t, hash, st.BundleHash)
	require.Equal(t, bundlepool.Executed, st.State, "nobody else hears of one that waits")

	gone, err := (&BundleArgs{Items: []ItemArgs{Transaction(chainA, signed(t, chainA, 8))}}).bundle(now, &Config{SlotSeconds: 1, DefaultSlots: 3})
	require.NoError(t, err)
	own = s.listen("bundles", map[string]any{"bundleHash": gone.Hash()})
	_, err = s.pool.Add(gone)
	require.NoError(t, err)
	require.Equal(t, bundlepool.Pending, next[BundleStatus](t, own).State)
	s.pool.Advance(gone.Expiry + 1)
	require.Equal(t, bundlepool.Expired, next[BundleStatus](t, own).State)
	require.Empty(t, bundles, "nor of one that failed")
	require.Empty(t, none)
	require.Empty(t, bundle)
	require.Empty(t, one)
}

// Programs may keep more in a filter than it needs.
func TestSubscribeWithNote(t *testing.T) {
	s := newStreaming(t, stream.Config{})
	s.listen("receipts", map[string]any{"chainId": 901, "note": "x"})
	s.listen("bundles", map[string]any{"note": "x"})
}

func TestSubscribeRefused(t *testing.T) {
	s := newStreaming(t, stream.Config{Subscriptions: 1})
	fails := func(code int, message string, args ...any) {
		t.Helper()
		_, err := s.raw.Subscribe(t.Context(), Namespace, make(chan json.RawMessage), args...)
		require.ErrorContains(t, err, message)
		var coded gethrpc.Error
		require.ErrorAs(t, err, &coded)
		require.Equal(t, code, coded.ErrorCode())
	}
	fails(CodeInvalidParams, "chain 7", "receipts", map[string]any{"chainId": "0x7"})
	fails(CodeInvalidParams, "257", "receipts", map[string]any{"chainId": "0x385", "transactionHashes": make([]common.Hash, 257)})
	fails(CodeInvalidParams, "missing value", "receipts")
	fails(CodeInvalidParams, `did you mean "bundleHash"?`, "bundles", map[string]any{"hash": common.Hash{1}})
	fails(CodeInvalidParams, `did you mean "transactionHashes"?`, "receipts", map[string]any{"chainId": "0x385", "txHashes": []common.Hash{{1}}})
	fails(-32601, "blocks", "blocks")
	s.listen("subblocks")
	fails(CodeSubscription, "too many subscriptions", "subblocks")
}

// Whoever loses a subscription is told so, at the end.
func TestSubscriptionEnds(t *testing.T) {
	s := newStreaming(t, stream.Config{})
	notes := s.listen("subblocks")
	s.feed.SubblockCommitted(committed(t, 0))
	require.Nil(t, next[Ended](t, notes).Error)
	s.feed.Close()
	ended := next[Ended](t, notes)
	require.NotNil(t, ended.Error)
	require.Equal(t, CodeSubscription, ended.Error.Code)
	require.Contains(t, ended.Error.Message, "shutting down")
}
