package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestAnnouncementNamesTheOldestClient(t *testing.T) {
	w, node := newReleaseWatch(), protocol.Announcement{Newest: 7, Program: "v7"}
	w.note(901, engine.Release{Program: "op-geth v8", Newest: 8})
	w.note(902, engine.Release{})
	require.Equal(t, node, w.limit(node, 7), "a silent client is not taken for an old one")
	require.Equal(t, protocol.Announcement{Newest: 6, Program: "v7 with a client that has not answered on chain 902"}, w.limit(node, 6), "nor for a new one")
	w.note(902, engine.Release{Program: "op-geth v5", Newest: 5})
	w.note(903, engine.Release{Program: "op-geth v6", Newest: 6})
	require.Equal(t, protocol.Announcement{Newest: 5, Program: "v7 with op-geth v5 on chain 902"}, w.limit(node, 6))
}
