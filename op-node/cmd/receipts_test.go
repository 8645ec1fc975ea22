package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestReceiptsRPC(t *testing.T) {
	const flag = "--shared-sequencer.receipts-rpc="
	c, _, err := parse(t, mainnets(t, flag+"130=http://127.0.0.1:5/?key=a")...)
	require.NoError(t, err, "without the shared sequencer too")
	require.Equal(t, map[sequence.ChainID]string{130: "http://127.0.0.1:5/?key=a"}, c.ReceiptsRPCs)
	for value, want := range map[string]string{
		"http://127.0.0.1:5": "expected <chainID>=<value>", "10=127.0.0.1:5": "expected an HTTP or WebSocket URL", "11=http://127.0.0.1:5": "expected one of [10 130]",
	} {
		_, _, err := parse(t, mainnets(t, flag+value)...)
		require.ErrorContains(t, err, want)
	}
}
