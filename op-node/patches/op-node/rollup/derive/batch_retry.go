package derive

import (
	"context"
	"errors"
	"math"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// batchRetry gives the batch stage a batch again if the engine did not answer while it was checked. Upstream's
// stage goes on with the next batch, and loses the chain that other nodes derive.
type batchRetry struct {
	NextBatchProvider
	SafeBlockFetcher
	genesis uint64
	last    Batch // the batch that was given last
	failed  error // of the engine, since then
	again   bool  // the next call gives last
}

// NextBatch first reports a failure of the engine, so that the driver waits before the batch is checked again.
func (r *batchRetry) NextBatch(ctx context.Context) (Batch, error) {
	if err := r.failed; err != nil {
		r.failed, r.again = nil, true
		return nil, NewTemporaryError(err)
	}
	if r.again {
		r.again = false
		return r.last, nil
	}
	batch, err := r.NextBatchProvider.NextBatch(ctx)
	r.last = batch
	return batch, err
}

func (r *batchRetry) FlushChannel() {
	r.forget()
	r.NextBatchProvider.FlushChannel()
}

// forget drops the batch: the stage begins elsewhere.
func (r *batchRetry) forget() { r.last, r.failed, r.again = nil, nil, false }

func (r *batchRetry) L2BlockRefByNumber(ctx context.Context, n uint64) (eth.L2BlockRef, error) {
	ref, err := r.SafeBlockFetcher.L2BlockRefByNumber(ctx, n)
	r.seen(n, err)
	return ref, err
}

func (r *batchRetry) PayloadByNumber(ctx context.Context, n uint64) (*eth.ExecutionPayloadEnvelope, error) {
	payload, err := r.SafeBlockFetcher.PayloadByNumber(ctx, n)
	r.seen(n, err)
	return payload, err
}

// codePruned is how clients answer for history that they have deleted.
const codePruned = 4444

// seen remembers that the engine has failed. If it has said that it lacks the block, or the batch begins before the chain does,
// another try would end in the same way, and a batcher could halt derivation.
func (r *batchRetry) seen(n uint64, err error) {
	var answer rpc.Error
	lacks := errors.Is(err, ethereum.NotFound) || errors.As(err, &answer) && answer.ErrorCode() == codePruned
	inChain := r.genesis <= n && n <= math.MaxInt64 // a number below zero has wrapped around
	if err != nil && inChain && !lacks {
		r.failed = err
	}
}
