package ethrpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

func TestOwnLimitsDoNotBlameTheClient(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(`{"id":1,"result":1}`)) }))
	defer server.Close()
	rpc, err := Dial(server.URL + "/secret")
	require.NoError(t, err)
	ask := func(ctx context.Context) error { return Chain{RPC: rpc}.Ask(ctx, nil, "eth_chainId") }

	asking.Store(int64(tcp.Descriptors() / 8))
	defer asking.Store(0)
	require.Same(t, errBusy, ask(t.Context()))
	asking.Add(-1)
	require.NoError(t, ask(t.Context()))

	stopped, stop := context.WithCancel(t.Context())
	stop()
	require.ErrorContains(t, ask(stopped), "this node is stopping")
}
