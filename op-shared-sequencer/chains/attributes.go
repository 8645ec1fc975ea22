package chains

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	opengine "github.com/ethereum-optimism/optimism/op-node/rollup/engine"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/event"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/l1"
)

// attributesTimeout is upstream's bound for preparing payload attributes.
const attributesTimeout = 20 * time.Second

// halfL1Slot is in seconds.
const halfL1Slot = 6

// needsEveryOrigin says whether the selector must hear of the head before it is asked. It fetches the next origin only when the
// driver tells it of a new head, which may be too late for the next block. Origins then advance in every other block. That is too
// slow for long blocks, and for a chain that catches up with L1: the others would hold their deposits for it (see GainsOnL1).
func (p *Position) needsEveryOrigin() bool {
	mayCatchUp := p.Head.SequenceNumber == 0
	return p.Rollup.BlockTime > halfL1Slot || mayCatchUp
}

// SelectOrigin asks the driver's own selector for the next block's L1 origin, and tells the driver what
// upstream's sequencer would tell it when there is none.
func (p *Position) SelectOrigin(ctx context.Context) (eth.L1BlockRef, error) {
	d := p.Driver
	if _, known := d.L1.Known(p.Head.L1Origin); !known {
		// After a start or a reset. The block has to stay on this one if L1 does not give what the next one needs.
		_, _ = d.L1.At(ctx, p.Head.L1Origin.Number)
	}
	origin, err := l1.Ask(ctx, d.L1.Watch, p.Rollup.BlockTime, func(ctx context.Context) (eth.L1BlockRef, error) {
		if selector, ok := d.parts.Origins.(event.Deriver); ok && p.needsEveryOrigin() {
			selector.OnEvent(ctx, opengine.ForkchoiceUpdateEvent{UnsafeL2Head: p.Head})
		}
		return d.parts.Origins.FindL1Origin(ctx, p.Head)
	})
	if err == nil && origin.Hash != p.Head.L1Origin.Hash {
		// The selector keeps the next origin, and hears of L1 reorgs only through resets of
		// its driver. The others would refuse one that is gone, and nothing would change that.
		at, no := d.L1.At(ctx, origin.Number)
		if own, ok := p.OwnOrigin(); ok && errors.Is(no, l1.ErrSilent) {
			return own, nil // the others may not hear of a new one either
		}
		if no == nil && at.Hash != origin.Hash {
			err = fmt.Errorf("%w: L1 has %s", sequencing.ErrNextL1OriginOrphaned, at)
		}
	}
	if errors.Is(err, l1.ErrSilent) {
		if own, ok := p.OwnOrigin(); ok {
			return own, nil
		}
	}
	switch {
	case err == nil:
		d.L1.Remember(origin)
		return origin, nil
	case errors.Is(err, sequencing.ErrInvalidL1Origin), errors.Is(err, sequencing.ErrNextL1OriginOrphaned):
		d.parts.Metrics.RecordSequencerInconsistentL1Origin(p.Head.L1Origin, origin.ID())
		d.requestReset(fmt.Errorf("cannot build on L2 head %s with L1 origin %s: %w", p.Head, p.Head.L1Origin, err))
	case ctx.Err() == nil:
		if errors.Is(err, sequencing.ErrNextL1OriginRequired) {
			d.BackOffFor("waiting for a newer L1 origin")
		} else {
			d.BackOffFor("cannot fetch the next L1 origin")
		}
		d.emitter.Emit(d.parts.Ctx, rollup.L1TemporaryErrorEvent{Err: err})
	}
	return origin, err
}

// OwnOrigin is the head's L1 origin, if the next block may stay on it.
func (p *Position) OwnOrigin() (eth.L1BlockRef, bool) {
	own, ok := p.Driver.L1.Known(p.Head.L1Origin)
	return own, ok && p.MayKeep(own)
}

// MayKeep says whether the chain's next block may stay on its head's L1 origin, if
// that is the given one: an origin never goes back, and never falls behind by more
// than the sequencer drift (derivation spec, "Batch Queue").
func (p *Position) MayKeep(origin eth.L1BlockRef) bool {
	drift := rollup.NewChainSpec(p.Rollup).MaxSequencerDrift(origin.Time)
	return p.Head.L1Origin.Hash == origin.Hash && p.Head.Time+p.Rollup.BlockTime <= origin.Time+drift
}

// Attributes makes the next block's payload attributes: upstream's builder does, and the rules that
// upstream's sequencer adds are here.
func (p *Position) Attributes(ctx context.Context, origin eth.L1BlockRef) (*eth.PayloadAttributes, error) {
	d := p.Driver
	limited, cancel := context.WithTimeout(ctx, attributesTimeout)
	defer cancel()
	attrs, err := d.parts.Attributes.PreparePayloadAttributes(limited, p.Head, origin.ID())
	if err != nil {
		err = fmt.Errorf("preparing payload attributes on %s: %w", p.Head, err)
		if !errors.Is(err, l1.ErrSilent) && !IsEngineFailure(err) {
			err = p.orLost(ctx, err)
		}
		switch {
		case ctx.Err() != nil, errors.Is(err, l1.ErrSilent), IsEngineFailure(err):
		case errors.Is(err, derive.ErrReset):
			d.requestReset(err)
		case errors.Is(err, derive.ErrTemporary):
			d.BackOffFor("cannot fetch payload attributes from L1 or its engine")
			d.emitter.Emit(d.parts.Ctx, rollup.EngineTemporaryErrorEvent{Err: err})
		default:
			d.emitter.Emit(d.parts.Ctx, rollup.CriticalErrorEvent{Err: err})
		}
		return nil, err
	}
	attrs.NoTxPool = noTxPool(p.Rollup, uint64(attrs.Timestamp), origin) || d.snapshot().recover
	return attrs, nil
}

// noTxPool says whether the block takes no user transactions: past the sequencer
// drift, and in the activation block of a fork for which upstream's sequencer
// (op-node/rollup/sequencing, startBuildingBlock) takes none.
func noTxPool(cfg *rollup.Config, time uint64, origin eth.L1BlockRef) bool {
	return time > origin.Time+rollup.NewChainSpec(cfg).MaxSequencerDrift(origin.Time) ||
		cfg.IsEcotoneActivationBlock(time) || cfg.IsFjordActivationBlock(time) ||
		cfg.IsIsthmusActivationBlock(time) || cfg.IsJovianActivationBlock(time) ||
		cfg.IsKarstActivationBlock(time) || cfg.IsInteropActivationBlock(time)
}

// systemConfigs answers the attributes builder for blocks that were sealed here.
type systemConfigs struct {
	derive.SystemConfigL2Fetcher
	limit time.Duration // for the engine's answer
	own   *lru.Cache[common.Hash, eth.SystemConfig]
}

// ownConfigs is how many blocks back the attributes builder may ask: one, and some
// for chains that are taken back.
const ownConfigs = 64

func newSystemConfigs(inner derive.SystemConfigL2Fetcher, limit time.Duration) *systemConfigs {
	own, err := lru.New[common.Hash, eth.SystemConfig](ownConfigs)
	if err != nil { // only for a size below 1
		panic(err)
	}
	return &systemConfigs{SystemConfigL2Fetcher: inner, limit: limit, own: own}
}

func (s *systemConfigs) SystemConfigByL2Hash(ctx context.Context, hash common.Hash) (eth.SystemConfig, error) {
	if cfg, ok := s.own.Get(hash); ok {
		return cfg, nil
	}
	limited, cancel := context.WithTimeout(ctx, s.limit)
	defer cancel()
	cfg, err := s.SystemConfigL2Fetcher.SystemConfigByL2Hash(limited, hash)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w: no answer within %v: %w", engine.ErrUnavailable, s.limit, err)
	}
	return cfg, err
}

// add remembers the system config that a sealed block carries.
func (s *systemConfigs) add(cfg *rollup.Config, payload *eth.ExecutionPayload) {
	if sys, err := derive.PayloadToSystemConfig(cfg, payload); err == nil {
		s.own.Add(payload.BlockHash, sys)
	}
}
