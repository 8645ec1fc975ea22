package walletqueue

import (
	"math/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Each search begins at the very end of its turn. However slow they are, together they get their share: no more, and no less.
func TestOverrunsGetTheirShare(t *testing.T) {
	const turns = 1000
	for _, seed := range testflags.Seeds(20) {
		q, book, rng := new(Queue), newBook(), rand.New(rand.NewSource(seed))
		length := []time.Duration{50, 50, 400, 1000}[rng.Intn(4)] * time.Millisecond
		share := max(150*time.Millisecond, length/4)
		longest := []time.Duration{500, 2000}[rng.Intn(2)] * time.Millisecond
		var searched time.Duration
		for turn := range time.Duration(turns) {
			q.BeginTurn(start.Add(turn*3*time.Second), length)
			if !q.Rests() {
				took := share + time.Duration(rng.Int63n(int64(longest)))
				q.Count(Attempt{Tx: sent('a', 1), Cover: Binding, Result: Included, Took: took, Late: took}, book)
				searched += took
			}
		}
		require.LessOrEqual(t, searched, (turns+1)*share+maxOverrun+longest, "seed %d", seed)
		require.Greater(t, searched, turns*share*3/4, "seed %d", seed)
	}
}

func TestATurnThatIsBuiltAgainRepaysOnce(t *testing.T) {
	q := new(Queue)
	q.Count(Attempt{Tx: sent('a', 1), Cover: Binding, Result: Included, Took: time.Second, Late: time.Second}, newBook())
	for range 100 {
		q.BeginTurn(start, 50*time.Millisecond)
	}
	require.True(t, q.Rests())
}
