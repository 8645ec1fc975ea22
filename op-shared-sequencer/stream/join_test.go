package stream

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A reader of a chain's stream gets each subblock of the open block once, whenever it joins.
func TestJoin(t *testing.T) {
	slot := made(t)
	for passed := range len(slot) + 1 {
		for _, racing := range []bool{false, true} {
			f, _ := newFeed(t, Config{})
			witness := subscribe(t, f)
			for _, c := range slot[:passed] {
				f.SubblockCommitted(c)
				if !racing || passed == len(slot) { // otherwise the feed passes it on while the reader joins
					<-witness.Events()
				}
			}
			reader, err := f.subscribe()
			require.NoError(t, err)
			// The rest of the slot, or after a sealed one all of the next.
			for _, c := range slot[passed%len(slot):] {
				f.SubblockCommitted(c)
			}
			for i := range slot {
				frame := fields(t, (<-reader.Events()).Subblock.Partial(chainA, false))
				require.EqualValues(t, i, frame["index"], "joined after %d subblocks", passed)
			}
			f.Close()
			_, more := <-reader.Events()
			require.False(t, more)
		}
	}
}
