package service

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/steadyclock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
)

func TestClockTroubles(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	ahead := func(seconds uint64) []chains.Status {
		return []chains.Status{{Member: true, BlockTime: 2, Head: eth.L2BlockRef{Time: uint64(now.Unix()) + seconds}}}
	}
	require.Equal(t, map[string]string{"step": "", "l1": "", "blocks": ""}, clockTroubles(now, steadyclock.Status{}, ahead(4)))

	texts := clockTroubles(now, steadyclock.Status{Step: -time.Hour, BehindL1: true}, ahead(5))
	require.Contains(t, texts["step"], "jumped back by 1h0m0s")
	require.Contains(t, texts["l1"], "behind the time of L1's newest block")
	require.Contains(t, texts["blocks"], "resume at 2027-01-15 08:00:05 UTC")
	require.Contains(t, clockTroubles(now, steadyclock.Status{Step: time.Minute}, nil)["step"], "jumped ahead by 1m0s")
}
