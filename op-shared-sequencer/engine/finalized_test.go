package engine_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// Only a client's own word means that no block is final. After any other error a refill would go over a final block.
func TestFailureIsNoMissingLabel(t *testing.T) {
	refuses := func(text string) http.Handler { return enginetest.Answers{"eth_getBlockByNumber": text} }
	for name, tt := range map[string]struct {
		answer  http.Handler
		missing bool
	}{
		"op-geth has none": {refuses(`{"code":-32000,"message":"finalized block not found"}`), true},
		"op-reth has none": {refuses(`{"code":-32001,"message":"block not found: finalized"}`), true},
		"the standard":     {refuses(`{"code":-39001,"message":"Unknown"}`), true},
		"a database":       {refuses(`{"code":-32603,"message":"failed to open the database"}`), false},
		"a proxy's rate":   {http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) }), false},
		"a proxy's page":   {http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "block not found", http.StatusNotFound) }), false},
	} {
		sound, _ := enginetest.OpReth()
		var fails atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if fails.Load() {
				tt.answer.ServeHTTP(w, r)
			} else {
				sound.ServeHTTP(w, r)
			}
		}))
		t.Cleanup(server.Close)
		c, err := engine.Dial(ctxFor(t), quiet(), enginetest.NewChain(901, 1).Rollup, server.URL, jwtSecret, engine.Options{Standard: true})
		require.NoError(t, err)
		t.Cleanup(c.Close)

		fails.Store(true)
		_, err = engine.Finalized(ctxFor(t), c)
		require.Error(t, err, name)
		require.Equal(t, tt.missing, errors.Is(err, engine.ErrNotFound), "%s: %v", name, err)
	}
}

// A label that cannot be read may be ahead, so it is not moved.
func TestUnknownLabelIsNotMovedBack(t *testing.T) {
	away, updates := errors.New("away"), 0
	f := engine.Forkchoice{
		Update:  func(context.Context, common.Hash, common.Hash, common.Hash) error { updates++; return nil },
		Labeled: func(context.Context, eth.BlockLabel) (engine.BlockInfo, error) { return engine.BlockInfo{}, away },
	}
	require.ErrorIs(t, f.SetHead(t.Context(), common.Hash{3}, common.Hash{2}, common.Hash{1}), away)
	require.Equal(t, 1, updates, "of the head alone")
}
