package engine_test

import (
	"testing"

	"github.com/ethereum/go-ethereum/eth/catalyst"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestOpGethServesTheNewestProtocol(t *testing.T) {
	require.EqualValues(t, catalyst.SessionProtocol, protocol.Highest(), "raise catalyst.SessionProtocol with each protocol version, or no set can activate it")
}
