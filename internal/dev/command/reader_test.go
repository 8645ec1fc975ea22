package command

import (
	"context"
	"fmt"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/hung"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

func TestNetworkNeedsNoReaderOfItsOutput(t *testing.T) {
	pipe := hung.Pipe(t)
	port, err := freeport.Reserve()
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- execute(ctx, pipe, pipe, fmt.Sprint("--port=", port)) }()
	chain, err := gethrpc.Dial(fmt.Sprintf("http://127.0.0.1:%d/eth/901", port))
	require.NoError(t, err)
	wait.Until(t, func() bool { return len(ended) > 0 || chain.Call(nil, "eth_chainId") == nil })
	require.ErrorContains(t, chain.Call(nil, "eth_call", map[string]any{"input": "0x5f5ffd"}), "revert", "which it explains")
	stop()
	require.NoError(t, <-ended)
}
