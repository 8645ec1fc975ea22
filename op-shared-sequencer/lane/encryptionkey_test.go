package lane_test

import (
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
)

func TestWrongEncryptionKeyWarns(t *testing.T) {
	before := newSet(t, 4, func(i int, c *lane.Config) { c.EncryptionKey = key("encryption", i) })
	before.run(12)
	var logs [4]strings.Builder
	s := newSet(t, 4, func(i int, c *lane.Config) {
		c.EncryptionKey = key("encryption", max(i, 1)) // the first has the second's
		c.Log = log.NewLogger(log.LogfmtHandlerWithLevel(&logs[i], log.LevelWarn))
	})
	s.last = before.last
	s.restore(before.state())
	s.run(3)
	require.Equal(t, 1, strings.Count(logs[0].String(), "start it with the encryption key that it had"))
	require.Empty(t, logs[1].String())
}
