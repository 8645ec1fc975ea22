package jsonrpc

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strconv"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

type events chan func(string) error

func (e events) Logs(ctx context.Context) (*gethrpc.Subscription, error) {
	notifier, _ := gethrpc.NotifierFromContext(ctx)
	sub := notifier.CreateSubscription()
	e <- func(event string) error { return notifier.Notify(sub.ID, event) }
	return sub, nil
}

func TestFeedDropsOnlyTheSlowest(t *testing.T) {
	source, methods := make(events, 2), gethrpc.NewServer()
	require.NoError(t, methods.RegisterName("eth", source))
	server := httptest.NewServer(methods.WebsocketHandler(nil))
	defer server.Close()
	feed, err := DialFeed(t.Context(), url.URL{Scheme: "ws", Host: server.Listener.Addr().String()}, 1000)
	require.NoError(t, err)
	defer feed.Close()
	_, err = feed.Subscribe(t.Context(), "nothing")
	require.ErrorContains(t, err, `no "nothing" subscription`)
	slow, err := feed.Subscribe(t.Context(), "logs")
	require.NoError(t, err)
	fast, err := feed.Subscribe(t.Context(), "logs")
	require.NoError(t, err)

	toSlow, toFast := <-source, <-source
	for i := range 30 {
		event := fmt.Sprintf("%098d", i)
		require.NoError(t, errors.Join(toSlow(event), toFast(event)))
		require.Equal(t, strconv.Quote(event), string(fast.Next()))
	}
	wait.Until(t, func() bool { return errors.Is(context.Cause(slow), ErrBacklog) })
	require.Nil(t, slow.Next(), "it keeps nothing")

	methods.Stop()
	require.Nil(t, fast.Next())
	require.True(t, feed.Ended())
}
