package overview

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The batcher is blamed only for L1 blocks that the node has read.
func TestSafeHeadWhileL1IsReadAgain(t *testing.T) {
	l1 := func(number uint64) Block { return Block{Number: number, Timestamp: longAgo.Timestamp + 12*number} }
	for reading, want := range map[uint64]string{
		0:   "this node has read L1 only up to block 0 of 300",
		5:   "this node has read L1 only up to block 5 of 300",
		6:   "check its batcher",
		300: "check its batcher",
	} {
		n := healthyNode()
		n.sync = SyncStatus{LocalSafeL2: longAgo, SafeL2: longAgo, CurrentL1: l1(reading), HeadL1: l1(300)}
		o, err := n.take(t)
		require.NoError(t, err)
		require.Len(t, o.Problems, 1)
		require.Contains(t, o.Problems[0].Text, want)
	}
}
