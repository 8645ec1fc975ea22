package setup

import (
	"cmp"
	"context"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/sources"
)

const (
	ethereumBlockTime = 12 // seconds
	maxL1BlockTime    = 3600
	slotsPerEpoch     = 32
	// polls is how often op-node asks for L1's head in a slot, and for its finality in an epoch. Upstream asks once in
	// a slot of Ethereum, and takes the gaps that it then sees on a faster L1 for possible reorgs.
	polls         = 4
	beaconTimeout = 5 * time.Second
)

// l1BlockTime is in seconds. L1 need not run yet.
func (r *run) l1BlockTime(ctx context.Context) uint64 {
	if r.L1BlockTime != 0 {
		return r.L1BlockTime
	}
	ctx, cancel := context.WithTimeout(ctx, beaconTimeout)
	defer cancel()
	spec, err := sources.NewBeaconHTTPClient(client.NewBasicHTTPClient(r.Beacon, log.NewLogger(log.DiscardHandler()))).ConfigSpec(ctx)
	if seconds := uint64(spec.Data.SecondsPerSlot); err == nil && seconds > 0 && seconds <= maxL1BlockTime {
		return seconds
	}
	seconds := cmp.Or(r.last.L1BlockTime, ethereumBlockTime)
	// The error has the URL, which may have an API key.
	r.warn("--l1-beacon gave no block time at /eth/v1/config/spec, so %d s are assumed: check the URL, or give --l1-block-time", seconds)
	return seconds
}

func (r *run) pollSettings(s *settings) {
	poll := time.Duration(r.next.L1BlockTime) * time.Second / polls
	s.set("l1.http-poll-interval", poll)
	s.set("vn.all.l1.epoch-poll-interval", poll*slotsPerEpoch)
}
