package lane_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
)

func TestAnswersOutlastARestartOfAll(t *testing.T) {
	var stored [][]byte
	store := func(n lane.Note) {
		data, err := json.Marshal(n)
		require.NoError(t, err)
		stored = append(stored, data)
	}
	before := keyed(t, 1, func(_ int, c *lane.Config) { c.Ended = store })
	accept := func(data []byte) lane.Note {
		h, err := before.lanes[0].Add(data)
		require.NoError(t, err)
		store(lane.Accepted(h))
		return lane.Accepted(h)
	}
	rubbish := accept(lanetest.SealAs(before.state(), lanetest.Header(before.state(), before.bundle()), []byte("hello"), key("one")))
	before.run(3)
	store(rubbish) // the note that it was accepted may be written after that of its end
	told := before.status(rubbish.Bundle)
	require.Equal(t, bundlepool.Failed, told.State)
	waiting := accept(before.sealed())

	s := newSet(t, 1)
	s.last = before.last
	s.restore(before.state())
	for _, data := range stored {
		var n lane.Note
		require.NoError(t, json.Unmarshal(data, &n))
		s.lanes[0].Recall(n)
	}
	require.Equal(t, bundlepool.Pending, s.status(waiting.Bundle).State, "another operator may have it")
	later := s.empty()
	later.Slot = waiting.Expiry + 1
	s.commit(later)
	require.Equal(t, bundlepool.Expired, s.status(waiting.Bundle).State)
	require.Contains(t, s.status(waiting.Bundle).Failure.Reason, "restarted")
	require.Equal(t, told, s.status(rubbish.Bundle))
}
