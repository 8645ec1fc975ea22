package commands

import (
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// watcher calls a function when a command says that it waits.
type watcher struct {
	text   strings.Builder
	onWait func()
}

func (w *watcher) Write(text []byte) (int, error) {
	if strings.Contains(string(text), "Waiting for another") {
		w.onWait()
	}
	return w.text.Write(text)
}

func TestOneCommandOfAHandOverAtATime(t *testing.T) {
	first := soloOperator(t)
	initAgain(t, first, "--host", "localhost", "--hand-over").ok(t)
	set := genesisOf(t, cardOf(first))
	initAgain(t, first, "--operators", set, cardOf(first)).ok(t)
	forgetSettings(t, first)
	genesis, err := operators.LoadGenesis(set)
	require.NoError(t, err)
	file, err := json.Marshal(handover.Handover{Set: genesis.ID(), Blocks: handover.Blocks{10: {Hash: common.Hash{1}}, 130: {Hash: common.Hash{2}}}})
	require.NoError(t, err)

	// Another hand-over has asked for the stop, and waits for op-node's answer.
	data := handover.Dir(filepath.Join(first, "data", "node", "shared-sequencer"))
	other, err := new(app).lockHandover(t.Context(), string(data))
	require.NoError(t, err)
	require.NoError(t, data.RequestStop())
	stopped := func() bool {
		requested, err := data.StopRequested()
		require.NoError(t, err)
		return requested
	}
	runUntil := func(ctx context.Context, onWait func(), command string, more ...string) (int, string) {
		ctx, cancel := context.WithTimeout(ctx, pace.Hung())
		defer cancel()
		said := &watcher{onWait: onWait}
		env := Env{In: strings.NewReader(string(file)), Out: io.Discard, Err: said, Getenv: func(string) string { return "" }}
		code := Run(ctx, append([]string{"op-shared-sequencer", command, "--dir", first}, more...), env)
		return code, said.text.String()
	}

	for _, args := range [][]string{{"hand-over"}, {"hand-over", "--abandon", "--force"}, {"take-over", "-"}} {
		ctx, interrupt := context.WithCancel(t.Context())
		code, said := runUntil(ctx, interrupt, args[0], args[1:]...)
		interrupt()
		require.Contains(t, said, "Waiting for another", args)
		require.NotZero(t, code, args)
		require.True(t, stopped(), args)
	}

	code, said := runUntil(t.Context(), func() { require.NoError(t, other.Close()) }, "hand-over", "--abandon", "--force")
	require.Zero(t, code, said)
	require.False(t, stopped(), "it goes on once the other has ended")
}
