package target

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

const blockTime = 2 * time.Second

func at(second int64) time.Time { return time.Unix(second, 0) }

// stopping has blocks on time at the seconds 100, 102 and 104, and then none.
var stopping = history.Heads{{Time: 100, Seen: at(100)}, {Time: 102, Seen: at(102)}, {Time: 104, Seen: at(104)}}

func TestAChainThatStopsIsLateAndSlow(t *testing.T) {
	txs := []int{999, 200, 200}
	require.Zero(t, latest(stopping, blockTime, at(100), at(105)))
	require.Equal(t, 100.0, rate(stopping, txs, blockTime, at(101), at(105)))

	require.Equal(t, 16*time.Second, latest(stopping, blockTime, at(100), at(122)))
	require.Equal(t, 20.0, rate(stopping, txs, blockTime, at(101), at(122)))
	require.Zero(t, rate(stopping, txs, blockTime, at(110), at(122)))
}

func TestGrowthIsToThePeakUnderLoad(t *testing.T) {
	read := func(resident, peak int) usage {
		return usage{resident: []int{resident * 1e6}, peaks: []int{peak * 1e6}}
	}
	require.Equal(t, Growth{MB: 50}, growth("", 0, []usage{read(100, 300), read(150, 300), read(90, 300)}), "the peak is from the start")
	require.Equal(t, Growth{MB: 700}, growth("", 0, []usage{read(100, 300), read(150, 800)}), "the peak was between two readings")
	require.Equal(t, Growth{Ended: true}, growth("", 0, []usage{read(100, 300), read(0, 0)}))
}

func TestFailures(t *testing.T) {
	require.Empty(t, Health{Latest: 3, Silence: 2}.Failures())
	require.Len(t, Health{SetAside: true, Silence: 6, Growth: []Growth{{Ended: true}}}.Failures(), 3)
}
