package gateway

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// expiring reaches its deadline when it is cancelled.
type expiring struct{ context.Context }

func (c expiring) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestSlowClientHoldsOnePlace(t *testing.T) {
	arrived := make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		arrived <- struct{}{}
		<-r.Context().Done()
	}))
	t.Cleanup(slow.Close)
	public, err := Dial(slow.URL)
	require.NoError(t, err)
	t.Cleanup(public.Close)
	cfg := &Config{
		Clients: map[sequence.ChainID]*Client{chainA: public}, Sequencer: new(world),
		Clock: clock.NewDeterministicClock(time.Unix(1, 0)), Log: log.NewLogger(log.DiscardHandler()),
	}
	called, passing := newCallees(t.Context(), cfg).clients[chainA], clock.NewDeterministicClock(time.Unix(1, 0))
	called.clock = passing // the watches' clock stands still, so they do not find it silent
	ended := make(chan error, 5)
	holdsPlace := func(ctx context.Context) bool {
		go func() { ended <- called.ask(ctx, new(any), "eth_getCode") }()
		select {
		case <-arrived:
			return true
		case err := <-ended:
			require.Equal(t, kindBusy, retryKind(err))
			return false
		}
	}
	first, expire := context.WithCancel(t.Context())
	require.True(t, holdsPlace(expiring{first}))
	require.True(t, holdsPlace(t.Context()), "nothing speaks against it yet")
	expire()
	require.Error(t, <-ended)
	require.True(t, holdsPlace(t.Context()))
	require.False(t, holdsPlace(t.Context()))
	passing.AdvanceTime(slowFor)
	require.True(t, holdsPlace(t.Context()))
}
