package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func TestKeepsUp(t *testing.T) {
	const agreed = 100
	voting := cometbft.Status{Running: true}
	for name, tt := range map[string]struct {
		agreement cometbft.Status
		cause     chains.Cause
		behind    uint64
		want      bool
	}{
		"healthy":                     {agreement: voting, want: true},
		"not running":                 {},
		"syncing":                     {agreement: cometbft.Status{Running: true, Syncing: true}},
		"no quorum":                   {agreement: cometbft.Status{Running: true, Quorum: cometbft.Quorum{Lost: true}}},
		"dead engine":                 {agreement: voting, cause: chains.EngineFault},
		"at the limit":                {agreement: voting, cause: chains.CatchingUp, behind: activeLag, want: true},
		"past the limit":              {agreement: voting, cause: chains.CatchingUp, behind: activeLag + 1},
		"waits for its batcher":       {agreement: voting, cause: chains.SafeLag, want: true},
		"others wait for the batcher": {agreement: voting, cause: chains.FewOperators, want: true},
	} {
		c := chains.Status{Reason: chains.Reason{Cause: tt.cause}, Head: eth.L2BlockRef{Number: agreed - tt.behind}}
		require.Equal(t, tt.want, keepsUp(&tt.agreement, &c, agreed), name)
	}
}
