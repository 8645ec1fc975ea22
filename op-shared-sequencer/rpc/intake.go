package rpc

import (
	"errors"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// takeIn adds a bundle to the pool, if there is allowance or credit for its bytes.
func (a *API) takeIn(b *sequence.Bundle, measure *fees.Measure) (common.Hash, error) {
	err := a.cfg.Intake.Admit(b, a.pool.Check)
	if err == nil {
		return a.add(b, measure)
	}
	// Its own copy from gossip may have used up the allowance. Sending it again must stay harmless.
	if errors.Is(err, bundlepool.ErrPoolFull) {
		hash := b.Hash()
		s, unknown := a.pool.Status(hash)
		if unknown == nil && (s.State == bundlepool.Pending && s.Failure == nil || s.State == bundlepool.Executed || s.State == bundlepool.Safe) {
			return hash, nil
		}
	}
	return common.Hash{}, err
}

// add leaves a bundle without a measure to Pool.Add, which a program's own pool may have replaced.
func (a *API) add(b *sequence.Bundle, measure *fees.Measure) (common.Hash, error) {
	if measure == nil {
		return a.pool.Add(b)
	}
	return a.pool.AddMeasured(b, measure)
}

// measuringPool is a Pool that takes the measures of wallets' transactions.
type measuringPool interface {
	Pool
	AddMeasured(*sequence.Bundle, *fees.Measure) (common.Hash, error)
}

// measuring adapts a program's own pool.
func measuring(pool Pool) measuringPool {
	if complete, ok := pool.(measuringPool); ok {
		return complete
	}
	return withoutMeasures{pool}
}

type withoutMeasures struct{ Pool }

func (p withoutMeasures) AddMeasured(b *sequence.Bundle, _ *fees.Measure) (common.Hash, error) {
	return p.Add(b)
}
