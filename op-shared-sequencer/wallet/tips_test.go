package wallet

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFeesHaveTheSuggestedTip(t *testing.T) {
	w := newWorld(t)
	answers := w.chains[chainA].answers
	answers["eth_maxPriorityFeePerGas"], answers["eth_gasPrice"] = "0x5", "0x105"
	answers["eth_getBlockByNumber"] = map[string]any{"baseFeePerGas": "0x100"}
	answers["eth_feeHistory"] = map[string]any{"oldestBlock": "0x1", "reward": [][]string{{"0x0", "0x30"}}}
	require.Equal(t, "0x5", w.ask(chainA, "eth_maxPriorityFeePerGas"))
	require.Equal(t, "0x105", w.ask(chainA, "eth_gasPrice"))
	w.tip.Store(0x20)
	require.Equal(t, "0x20", w.ask(chainA, "eth_maxPriorityFeePerGas"))
	require.Equal(t, "0x132", w.ask(chainA, "eth_gasPrice"), "three rises of 2 %, and the tip")
	require.Equal(t, map[string]any{"oldestBlock": "0x1", "reward": []any{[]any{"0x20", "0x30"}}}, w.ask(chainA, "eth_feeHistory", 1, "latest", []int{10, 90}))
}
