package service

import (
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/bundlegossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// gossipTime is how long a bundle may take from one operator to another before that one calls it unknown.
const gossipTime = 500 * time.Millisecond

// sendersPool is the pool as the RPC has it. What it accepts is on disk before the sender learns so.
type sendersPool struct {
	rpc.Pool
	sh *shared
}

func (sh *shared) sendersPool() rpc.Pool {
	if sh.comet == nil {
		return sendersPool{sh.pool, sh}
	}
	return sendersPool{&bundlegossip.Sender{Pool: sh.pool, Log: sh.log, Unshared: sh.metrics.BundleNotShared, Others: sh.comet}, sh}
}

// Slot is what an expiry is counted from.
func (p sendersPool) Slot() sequence.Slot { return p.sh.pool.Earliest() }

func (p sendersPool) Add(b *sequence.Bundle) (common.Hash, error) {
	hash, err := p.Pool.Add(b)
	if err == nil {
		p.sync()
	}
	return hash, err
}

func (p sendersPool) Cancel(hash common.Hash, signature []byte) error {
	err := p.Pool.Cancel(hash, signature)
	if err == nil {
		p.sync()
	}
	return err
}

func (p sendersPool) sync() { p.sh.savedForSender("bundles", p.sh.pool.Sync(p.sh.poolFile)) }

// savedForSender reports a failure to the operator only. The bundle may run by now, so an error would mislead its sender.
func (sh *shared) savedForSender(file string, err error) {
	if sh.troubles.Written(file, err) != nil {
		sh.metrics.BundlesNotSaved()
	}
}
