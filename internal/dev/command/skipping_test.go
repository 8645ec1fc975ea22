package command

import (
	"fmt"
	mrand "math/rand/v2"
	"runtime"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/devtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

func wasSkipped(c *devtest.Client, number hexutil.Uint64) bool {
	return c.Do("eth_getBlockTransactionCountByNumber", number) == "0x0"
}

// A filter makes one of two networks mine each block, and the other has to come to the same numbers, times and fees.
func TestSkippedBlocksAreLikeMinedOnes(t *testing.T) {
	const began = 4_000_000_000
	for _, seed := range testflags.Seeds(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			draw := mrand.New(mrand.NewPCG(uint64(seed), 0))
			blocks, interval := hexutil.Uint64(515+draw.IntN(300)), draw.IntN(3)*6
			baseFee := []uint64{params.GWei, 300, 0, 1 << 62}[seed%4]
			mine := func(c *devtest.Client) {
				c.Do("anvil_setNextBlockBaseFeePerGas", baseFee)
				c.Do("evm_setNextBlockTimestamp", began+week)
				switch seed % 3 {
				case 0:
					c.Do("anvil_mine", blocks, max(interval, 1))
				case 1:
					c.Do("anvil_setBlockTimestampInterval", 5)
					c.Do("anvil_mine", blocks, interval)
				case 2:
					c.Do("anvil_loadState", devtest.Tx{"block": devtest.Tx{"number": blocks, "timestamp": hexutil.Uint64(began + interval*100)}, "accounts": map[common.Address]any{whale: devtest.Tx{"balance": "0x1"}}})
				}
			}
			flags := []string{"--chains=901", fmt.Sprint("--timestamp=", began)}
			skipping, watched := start(t, flags...).a, start(t, flags...).a
			filter := watched.Do("eth_newBlockFilter")
			mine(skipping)
			mine(watched)
			require.True(t, wasSkipped(skipping, 100))
			require.False(t, wasSkipped(watched, 100))
			var told int
			wait.Until(t, func() bool {
				told += len(devtest.Ask[[]any](watched, "eth_getFilterChanges", filter))
				return told == int(blocks)
			})

			history := []any{1024, "latest", []int{50}}
			require.Equal(t, watched.Do("eth_feeHistory", history...), skipping.Do("eth_feeHistory", history...))
			for number := range blocks + 1 {
				want, got := blockAt(watched, number), blockAt(skipping, number)
				want.Hash, want.ParentHash = got.Hash, got.ParentHash
				require.Equal(t, want, got)
			}
			require.Equal(t, blocks, blockAt(skipping, "latest").Number)
		})
	}
}

func TestWatchedBlocksHaveTheirLimit(t *testing.T) {
	r := start(t)
	const tooMany = "while a subscription or a filter watches new blocks, 2 chains mine at most 100000 at once"
	filter := r.b.Do("eth_newBlockFilter")
	require.ErrorContains(t, r.a.Try("anvil_mine", 100_001), tooMany)
	r.b.Do("eth_uninstallFilter", filter)

	socket, heads := devtest.Dial(t, "ws"+r.b.URL[4:]), make(chan *types.Header, 1)
	sub, err := socket.EthSubscribe(t.Context(), heads, "newHeads")
	require.NoError(t, err)
	require.ErrorContains(t, r.a.Try("anvil_mine", 100_001), tooMany)
	require.Zero(t, r.a.Head().Number.Uint64())
	sub.Unsubscribe()

	r.a.Do("anvil_mine", 100_001)
	require.EqualValues(t, 100_001, r.b.Head().Number.Uint64())
}

func TestNoBlockIsSkippedWhileWorkWaits(t *testing.T) {
	r := start(t, "--chains=901")
	r.a.Do("evm_setAutomine", false)
	r.a.Do("anvil_setNextBlockBaseFeePerGas", 1000)
	hash := r.a.Send(devtest.Call(whale, nil).With("gasPrice", 1000))
	r.a.Do("anvil_setNextBlockBaseFeePerGas", 1400) // it falls below that price after some 90 blocks
	r.a.Do("anvil_mine", 50_400)
	ran := r.a.Succeeded(hash)
	require.Greater(t, blockAt(r.a, hex(ran, -1)).BaseFeePerGas.ToInt().Int64(), int64(1000))
	require.True(t, wasSkipped(r.a, hex(ran, 1)))

	hash = r.a.Send(devtest.Call(whale, nil).With("gasPrice", 1000))
	r.a.Do("anvil_setNextBlockBaseFeePerGas", uint64(params.GWei))
	r.a.Do("anvil_mine", 1_000_000)
	require.Equal(t, r.a.Head().Hash(), r.a.Succeeded(hash).BlockHash, "so many cannot be mined one by one")
}

func TestEmptyBlocksKeepLittleMemory(t *testing.T) {
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	r := start(t)
	r.a.Do("evm_mine")
	before := live()
	for range 3 {
		id := r.a.Do("evm_snapshot")
		r.a.Do("hardhat_mine", 1000)
		r.a.Do("evm_revert", id)
	}
	require.Less(t, live()-before, int64(10<<20))
}
