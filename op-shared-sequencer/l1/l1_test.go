package l1

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/testutils"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// blockTime of the chain, in seconds. A slot waits for L1 for half of it.
const blockTime = 2

// source is L1 as a driver has it. It answers each call after some time.
type source struct {
	takes time.Duration
	hides uint64 // from this number on, blocks have too few confirmations; 0: none
	calls int    // for receipts
	lacks bool   // the receipts
}

func (s *source) wait(ctx context.Context) error {
	select {
	case <-time.After(s.takes):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *source) L1BlockRefByNumber(ctx context.Context, number uint64) (eth.L1BlockRef, error) {
	if s.hides != 0 && number >= s.hides {
		return eth.L1BlockRef{}, ethereum.NotFound
	}
	return eth.L1BlockRef{Number: number, Hash: common.Hash{byte(number)}}, s.wait(ctx)
}

func (s *source) L1BlockRefByHash(ctx context.Context, hash common.Hash) (eth.L1BlockRef, error) {
	return eth.L1BlockRef{Hash: hash}, s.wait(ctx)
}

func (s *source) InfoByHash(ctx context.Context, hash common.Hash) (eth.BlockInfo, error) {
	return &testutils.MockBlockInfo{InfoHash: hash}, s.wait(ctx)
}

func (s *source) FetchReceipts(ctx context.Context, hash common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	s.calls++
	if s.lacks {
		return nil, nil, ethereum.NotFound
	}
	return &testutils.MockBlockInfo{InfoHash: hash}, optypes.Receipts{}, s.wait(ctx)
}

// inBubble runs a test with a watch, whose clock is the bubble's.
func inBubble(t *testing.T, test func(t *testing.T, w *Watch, s *source)) {
	bubble.Test(t, func(t *testing.T) {
		test(t, NewWatch("l1.example", clock.SystemClock, testflags.Log(t), trouble.NewBook(time.Now), false), &source{})
	})
}

// took is how long a call took, and its error.
func took(call func() error) (time.Duration, error) {
	start := time.Now()
	err := call()
	synctest.Wait() // for what the call left running
	return time.Since(start), err
}

// A call that hangs is given up in time for the slot. While L1 is silent, the next slots do not wait for it, until
// the watch finds that it answers.
func TestCallHangs(t *testing.T) {
	inBubble(t, func(t *testing.T, w *Watch, s *source) {
		view := NewView(w, s, blockTime)
		known, err := view.At(t.Context(), 7)
		require.NoError(t, err)
		at := func() error {
			_, err := view.At(t.Context(), 8)
			return err
		}

		s.takes = time.Hour
		d, err := took(at)
		require.ErrorIs(t, err, ErrSilent)
		require.Equal(t, time.Second, d)
		d, err = took(at)
		require.ErrorIs(t, err, ErrSilent)
		require.Equal(t, silentTime, d)
		same, err := view.AtHeightOf(t.Context(), known.ID())
		synctest.Wait() // for the call that was given up
		require.NoError(t, err, "it was there when L1 was last heard of")
		require.Equal(t, known, same)

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s.takes = 100 * time.Millisecond
		go w.Run(ctx, func() sequencing.L1Blocks { return s })
		time.Sleep(time.Second)
		d, err = took(at)
		require.NoError(t, err)
		require.Equal(t, s.takes, d)
	})
}

// The driver hides blocks with too few confirmations. While L1 is silent, that says nothing of a block that was there.
func TestHiddenWhileSilent(t *testing.T) {
	inBubble(t, func(t *testing.T, w *Watch, s *source) {
		view := NewView(w, s, blockTime)
		known, err := view.At(t.Context(), 7)
		require.NoError(t, err)
		s.hides = 7
		_, err = view.AtHeightOf(t.Context(), known.ID())
		require.ErrorIs(t, err, ethereum.NotFound, "L1 answers, and may have lost the block")

		s.takes = time.Hour
		_, err = took(func() error { _, err := view.At(t.Context(), 6); return err })
		require.ErrorIs(t, err, ErrSilent)
		same, err := view.AtHeightOf(t.Context(), known.ID())
		require.NoError(t, err)
		require.Equal(t, known, same)
		_, err = view.AtHeightOf(t.Context(), eth.BlockID{Number: 7, Hash: common.Hash{1}})
		require.ErrorIs(t, err, ethereum.NotFound)
	})
}

// Receipts take longer than a slot can wait. They are there for a later slot, and are fetched once.
func TestReceiptsComeLate(t *testing.T) {
	inBubble(t, func(t *testing.T, w *Watch, s *source) {
		receipts := NewReceipts(t.Context(), s, w, blockTime)
		fetch := func() error {
			_, _, err := receipts.FetchReceipts(t.Context(), common.Hash{1})
			return err
		}
		s.takes = 3 * time.Second
		d, err := took(fetch)
		require.ErrorIs(t, err, ErrSilent)
		require.Equal(t, time.Second, d)
		d, err = took(fetch)
		require.ErrorIs(t, err, ErrSilent)
		require.Equal(t, silentTime, d, "an earlier slot has waited for them")

		time.Sleep(2 * time.Second)
		d, err = took(fetch)
		require.NoError(t, err)
		require.Zero(t, d)
		require.Equal(t, 1, s.calls)
	})
}

// A node that is behind lacks the receipts of the next origin. Slots treat that as silence, and stay on their origin.
func TestReceiptsNotFound(t *testing.T) {
	inBubble(t, func(t *testing.T, w *Watch, s *source) {
		s.lacks = true
		_, _, err := NewReceipts(t.Context(), s, w, blockTime).FetchReceipts(t.Context(), common.Hash{1})
		require.ErrorIs(t, err, ErrSilent)
	})
}
