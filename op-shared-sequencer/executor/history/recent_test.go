package history

import (
	"runtime"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/growth"
)

func TestCacheTakesItsLimit(t *testing.T) {
	const limit = 2 << 20
	for _, logs := range []int{1, 3, 129} {
		empty, r := growth.LiveHeap(), newRecent(limit)
		for n := range 2 * limit / 32 / logs {
			r.added(recentKey{chain: 901, number: uint64(n)}, 0, make([]common.Hash, logs))
		}
		used := growth.LiveHeap() - empty
		runtime.KeepAlive(r)
		require.Less(t, used, int64(limit*21/20), "%d logs a block", logs)
		require.Greater(t, used, int64(limit/3), "%d logs a block", logs)
	}
}
