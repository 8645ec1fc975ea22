package mends

import (
	"context"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/node"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/testlog"
	snconfig "github.com/ethereum-optimism/optimism/op-supernode/config"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode/chain_container"
)

func TestFailingVirtualNodeDoesNotSpin(t *testing.T) {
	logger, logs := testlog.CaptureLogger(t, log.LevelWarn)
	withoutL1 := &opnodeconfig.Config{L1: &opnodeconfig.L1EndpointConfig{}}
	container, err := chain_container.NewChainContainer(eth.ChainIDFromUInt64(901), withoutL1, logger,
		snconfig.CLIConfig{DataDir: t.TempDir()}, &node.InitializationOverrides{}, nil, nil, nil, nil, "")
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 600*time.Millisecond)
	defer cancel()
	began := time.Now()
	require.NoError(t, container.Start(ctx))
	starts := len(logs.FindLogs(testlog.NewMessageFilter("virtual node exited with error")))
	require.Positive(t, starts)
	require.LessOrEqual(t, starts, 1+int(4*time.Since(began).Seconds()))
}
