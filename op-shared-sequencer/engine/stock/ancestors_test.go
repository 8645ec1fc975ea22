package stock

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// The chain has moved on by blocks that were made elsewhere, and the client never gives their headers.
func TestUnansweredAncestorsEndTheCall(t *testing.T) {
	t.Parallel()
	chain := enginetest.NewChain(901, 1)
	cfg := startClient(t, chain)
	elsewhere := newBench(t, chain, cfg)
	var withholds atomic.Bool
	cfg.Public = answering(t, cfg.Public, func(_ string, request []byte) string {
		if withholds.Load() && bytes.Contains(request, []byte("eth_getBlockByNumber")) {
			<-t.Context().Done()
		}
		return ""
	})
	b := newBench(t, chain, cfg)
	for range 3 {
		elsewhere.seal(elsewhere.run(nil))
	}

	withholds.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
	defer cancel()
	head := b.head()
	_, err := b.Open(ctx, head.ID(), chain.Attributes(head))
	require.NoError(t, ctx.Err(), "the call has waited for as long as it could")
	require.ErrorIs(t, err, engine.ErrUnavailable)

	withholds.Store(false)
	b.seal(b.run(nil))
}
