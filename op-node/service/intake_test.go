package service

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

// Only package intake gives this answer, so it stands before each handler.
func TestRequestsPassTheIntake(t *testing.T) {
	cfg, engines := realConfig(t)
	s := running(t, cfg, Options{Engines: engines})
	defer func() { require.NoError(t, s.Stop(t.Context())) }()
	defer http.DefaultClient.CloseIdleConnections()
	for _, path := range []string{"/", wallet.Path + "x"} {
		chunked := io.MultiReader(strings.NewReader(strings.Repeat(" ", 5<<20+1)))
		res, err := http.Post(s.SharedSequencerURL()+path, "application/json", chunked)
		require.NoError(t, err)
		answer, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		require.Contains(t, string(answer), "the request is too large", path)
	}
}
