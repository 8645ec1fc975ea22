package altda

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ethereum/go-ethereum"

	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// Tracker makes the batches that count a function of L1 alone, and not of when a node started, reset or heard of finality.
//
// Upstream's DA learns of a challenge when derivation passes it, long after the batch. So a node that syncs or resets first derives
// the dropped blocks again, and what it remembers in between decides whether it keeps them. A Tracker remembers nothing through a
// reset. Before it gives out a batch, it reads L1 ahead until that batch's fate is decided, or up to L1's head.
//
// Only Finalize may be called outside the driver's event loop.
type Tracker struct {
	da          *DA
	l1Finalized atomic.Pointer[eth.L1BlockRef] // the signal that the event loop has yet to take
	final       eth.L1BlockRef                 // the newest block that was signalled to the finalizer
	checked     int                            // how many of the state's expired challenges were compared with its commitments
}

// Track takes over a DA, which nobody else may use.
func Track(da *DA) *Tracker { return &Tracker{da: da} }

// HasChallenges says whether a batch can be dropped after it was derived.
func (t *Tracker) HasChallenges() bool { return t.da.cfg.CommitmentType == Keccak256CommitmentType }

func (t *Tracker) OnFinalizedHeadSignal(f HeadSignalFn) { t.da.OnFinalizedHeadSignal(f) }

// Finalize takes effect at derivation's next L1 block. Upstream changes the state here, while derivation uses it.
func (t *Tracker) Finalize(l1Finalized eth.L1BlockRef) { t.l1Finalized.Store(&l1Finalized) }

// Reset forgets all challenges, whatever its reason. They are read again before they matter.
func (t *Tracker) Reset(ctx context.Context, base eth.L1BlockRef, cfg eth.SystemConfig) error {
	t.da.resetting = false
	t.checked = 0
	return t.da.Reset(ctx, base, cfg)
}

// AdvanceL1Origin is ErrReorgRequired if the challenge of a batch that was given out has expired.
func (t *Tracker) AdvanceL1Origin(ctx context.Context, l1 L1Fetcher, block eth.BlockID) error {
	if read := t.da.challengeOrigin; block.Number == read.Number && block != read {
		return reorganised(read)
	}
	if err := t.da.AdvanceChallengeOrigin(ctx, l1, block); err != nil {
		return fmt.Errorf("read the challenges in L1 block %d: %w", block.Number, err)
	}
	if t.usedBatchHasExpired() {
		return ErrReorgRequired
	}
	if err := t.da.AdvanceCommitmentOrigin(ctx, l1, block); err != nil {
		return err
	}
	return t.finalize(ctx, l1)
}

// GetInput is ErrPendingChallenge after each L1 block that it has read ahead, so that the event loop goes on.
func (t *Tracker) GetInput(ctx context.Context, l1 L1Fetcher, comm CommitmentData, block eth.L1BlockRef) (eth.Data, error) {
	l1 = sameFork{l1, t.da}
	if t.undecided(comm, block.Number) {
		err := t.da.LookAhead(ctx, l1)
		if err == nil {
			return nil, ErrPendingChallenge
		}
		if !errors.Is(err, errL1Head) {
			return nil, fmt.Errorf("read the challenges after L1 block %d: %w", t.da.challengeOrigin.Number, err)
		}
	}
	return t.da.GetInput(ctx, l1, comm, block)
}

// undecided says whether L1 blocks that were not read yet can still drop a batch.
func (t *Tracker) undecided(comm CommitmentData, postedIn uint64) bool {
	if !t.HasChallenges() || comm.CommitmentType() != Keccak256CommitmentType {
		return false
	}
	status := t.da.state.GetChallengeStatus(comm, postedIn)
	challengeable := t.da.challengeOrigin.Number < postedIn+t.da.cfg.ChallengeWindow
	return status == ChallengeActive || status == ChallengeUninitialized && challengeable
}

// usedBatchHasExpired does not wait until the windows of all earlier batches have closed, as upstream does. A node that starts
// meanwhile would already skip the batch.
func (t *Tracker) usedBatchHasExpired() bool {
	state := t.da.state
	for ; t.checked < len(state.expiredChallenges); t.checked++ {
		challenge := state.expiredChallenges[t.checked]
		if state.GetChallengeStatus(challenge.commData, challenge.commInclusionBlockNumber) != ChallengeExpired {
			continue
		}
		used := slices.ContainsFunc(state.commitments, func(c Commitment) bool {
			return c.inclusionBlock.Number == challenge.commInclusionBlockNumber && challengeKey(c.data, c.inclusionBlock.Number) == challenge.key()
		})
		if used {
			return true
		}
	}
	return false
}

// finalize signals the newest L1 block up to which no batch can be dropped any more. Upstream's may be one that derivation
// has not reached, or one with a second batch that is still challenged.
func (t *Tracker) finalize(ctx context.Context, l1 L1Fetcher) error {
	signal := t.l1Finalized.Load()
	if signal == nil {
		return nil
	}
	state := t.da.state
	t.da.updateFinalizedHead(*signal) // prunes what is decided for good
	t.checked = len(state.expiredChallenges)

	known := min(signal.Number, t.da.commitmentOrigin.Number)
	final := known - min(known, t.da.cfg.ChallengeWindow)
	for _, open := range [][]Commitment{state.expiredCommitments, state.commitments} {
		if len(open) > 0 {
			final = min(final, open[0].inclusionBlock.Number-1)
		}
	}
	for _, skipped := range state.expiredChallenges { // an L1 reorg could still resolve it
		final = min(final, skipped.commInclusionBlockNumber-1)
	}
	if final > t.final.Number {
		ref, err := l1.L1BlockRefByNumber(ctx, final)
		if err != nil {
			return fmt.Errorf("read L1 block %d, whose batches are final: %w", final, err)
		}
		t.final = ref
	}
	t.l1Finalized.CompareAndSwap(signal, nil)
	t.da.metrics.RecordChallengesHead("finalized", t.final.Number)
	t.da.finalizedHeadSignalHandler(t.final)
	return nil
}

// errL1Head says that L1 has no further block. Missing receipts of a block that it has are a failure.
var errL1Head = errors.New("all of L1 is read")

// sameFork gives the L1 block after those whose challenges were read, unless L1 has replaced them.
type sameFork struct {
	L1Fetcher
	da *DA
}

func (f sameFork) L1BlockRefByNumber(ctx context.Context, number uint64) (eth.L1BlockRef, error) {
	next, err := f.L1Fetcher.L1BlockRefByNumber(ctx, number)
	switch {
	case errors.Is(err, ethereum.NotFound):
		return next, errL1Head
	case err == nil && next.ParentHash != f.da.challengeOrigin.Hash:
		return next, reorganised(f.da.challengeOrigin)
	}
	return next, err
}

func reorganised(read eth.BlockID) error {
	return fmt.Errorf("%w: L1 no longer has block %s, up to which challenges were read", ErrReorgRequired, read)
}
