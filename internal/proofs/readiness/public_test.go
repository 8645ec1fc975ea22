package readiness

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
)

type unreachable struct{}

func (unreachable) Call(context.Context, any, string, ...any) error {
	return errors.New("dial tcp 10.0.0.5:8545: connection refused")
}

// A node's report is in its public status.
func TestOnlyCheckConfigShowsPrivateAddresses(t *testing.T) {
	factories := []*games.Factory{{Chains: []games.Chain{{ID: 901, Rollup: new(rollup.Config)}}}}
	for _, checkConfig := range []bool{true, false} {
		c := Checker{ShownAtOnce: checkConfig, Named: map[Role]map[uint64]Client{Withdrawals: {901: unreachable{}}}}
		lines := c.CheckClients(t.Context(), factories, nil, pace.Hung()).Unchecked
		require.Contains(t, lines[0], "whether the client of")
		require.Equal(t, checkConfig, strings.Contains(lines[0], "10.0.0.5"), lines[0])
	}
}
