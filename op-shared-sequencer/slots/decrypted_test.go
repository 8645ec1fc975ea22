package slots

import (
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
)

// What a bundle has the leader relay is bounded by its envelope, whichever relayer an operator has.
func TestRelaysAreMetered(t *testing.T) {
	for why, m := range map[string]*meteredRelayer{"gas for 0": {}, "more than 16384 bytes": {limit: 1, bytes: 1}} {
		_, err := m.Transaction(902, engine.Header{}, 0, 901, 1, &types.Log{Data: make([]byte, envelope.MaxRelayBytes)})
		require.ErrorContains(t, err, why)
		require.False(t, m.broken)
	}
}
