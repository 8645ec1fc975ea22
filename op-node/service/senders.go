package service

import (
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/bundlegossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// gossipTime is how long a bundle may take from one operator to another before that one calls it unknown.
const gossipTime = 500 * time.Millisecond

// sendersPool is the pool as the RPC has it. What it accepts is on disk before the sender learns so.
type sendersPool struct {
	measuringPool
	store *bundleStore
}

// measuringPool is what the RPC needs of a pool to pass on the gateway's measures.
type measuringPool interface {
	rpc.Pool
	AddMeasured(*sequence.Bundle, *fees.Measure) (common.Hash, error)
}

func (b *bundleStore) sendersPool(comet *cometbft.Rotation) rpc.Pool {
	if comet == nil {
		return sendersPool{b.pool, b}
	}
	return sendersPool{&bundlegossip.Sender{Pool: b.pool, Log: b.log, Unshared: b.metrics.BundleNotShared, Others: comet}, b}
}

// Slot is what an expiry is counted from.
func (p sendersPool) Slot() sequence.Slot { return p.store.pool.Earliest() }

func (p sendersPool) Add(b *sequence.Bundle) (common.Hash, error) { return p.AddMeasured(b, nil) }

func (p sendersPool) AddMeasured(b *sequence.Bundle, measure *fees.Measure) (common.Hash, error) {
	hash, err := p.measuringPool.AddMeasured(b, measure)
	if err == nil {
		p.sync()
	}
	return hash, err
}

func (p sendersPool) Cancel(hash common.Hash, signature []byte) error {
	err := p.measuringPool.Cancel(hash, signature)
	if err == nil {
		p.sync()
	}
	return err
}

func (p sendersPool) sync() { p.store.savedForSender("bundles", p.store.pool.Sync(p.store.poolFile)) }
