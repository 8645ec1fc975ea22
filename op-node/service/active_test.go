package service

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

func TestServesBatchers(t *testing.T) {
	const agreed = 100
	agreedAt := time.Unix(1_000_000, 0)
	voting := cometbft.Status{Running: true, Quorum: cometbft.Quorum{AgreedAt: agreedAt}}
	lost := voting
	lost.Quorum.Lost = true
	restarted := lost
	restarted.Syncing = true
	for name, tt := range map[string]struct {
		agreement cometbft.Status
		cause     chains.Cause
		behind    uint64
		unposted  uint64
		since     time.Duration
		want      bool
	}{
		"healthy":                     {agreement: voting, want: true},
		"not running":                 {},
		"syncing":                     {agreement: cometbft.Status{Running: true, Syncing: true}, unposted: 1},
		"dead engine":                 {agreement: voting, cause: chains.EngineFault},
		"at the limit":                {agreement: voting, cause: chains.CatchingUp, behind: activeLag, want: true},
		"past the limit":              {agreement: voting, cause: chains.CatchingUp, behind: activeLag + 1},
		"waits for its batcher":       {agreement: voting, cause: chains.SafeLag, want: true},
		"others wait for the batcher": {agreement: voting, cause: chains.FewOperators, want: true},

		"no quorum, all posted":      {agreement: lost},
		"no quorum, a block to post": {agreement: lost, unposted: 1, want: true},
		"no quorum after a restart":  {agreement: restarted, unposted: 1, want: true},
		"no quorum, dead engine":     {agreement: lost, unposted: 1, cause: chains.EngineFault},
		"no quorum, in the pause":    {agreement: lost, unposted: 1, since: 45 * time.Second},
		"no quorum, after the pause": {agreement: lost, unposted: 1, since: time.Minute, want: true},
		"no pause with a quorum":     {agreement: voting, unposted: 1, since: 45 * time.Second, want: true},
	} {
		c := chains.Status{Reason: chains.Reason{Cause: tt.cause}, Head: eth.L2BlockRef{Number: agreed - tt.behind}}
		c.LocalSafe.Number = c.Head.Number - tt.unposted
		require.Equal(t, tt.want, servesBatchers(&tt.agreement, &c, agreed, agreedAt.Add(tt.since)), name)
	}
}

func TestFollowerIsCurrent(t *testing.T) {
	agreed := eth.L2BlockRef{Hash: common.Hash{1}, Number: 100}
	require.True(t, current(&chains.Status{Head: agreed}, agreed.ID(), false))
	other := eth.L2BlockRef{Hash: common.Hash{2}, Number: 99}
	require.True(t, current(&chains.Status{Head: other}, agreed.ID(), true), "the next block is on its way")
	require.False(t, current(&chains.Status{Head: other, LocalSafe: agreed}, agreed.ID(), false), "nobody has agreed on its head")
	require.True(t, current(&chains.Status{Head: other, LocalSafe: other}, agreed.ID(), false), "L1 has decided")
}

func TestIsBehind(t *testing.T) {
	require.False(t, isBehind(activeLag, []trouble.Trouble{{Kind: trouble.L1}}))
	require.True(t, isBehind(activeLag+1, nil))
	require.True(t, isBehind(0, []trouble.Trouble{{Kind: trouble.L1}, {Kind: trouble.Behind}}), "it needs a snapshot")
}
