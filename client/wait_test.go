package client

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

func TestWaitOutlastsADroppedConnection(t *testing.T) {
	for drops, want := range []error{nil, nil, io.EOF} {
		var requests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if requests.Add(1) <= int64(drops) {
				panic(http.ErrAbortHandler)
			}
			_, _ = fmt.Fprint(w, `{"jsonrpc": "2.0", "id": 1, "result": {"state": "failed"}}`)
		}))
		c, err := Dial(t.Context(), server.URL)
		require.NoError(t, err)
		_, err = c.WaitBundle(t.Context(), common.Hash{})
		require.ErrorIs(t, err, want, "%d in a row", drops)
		c.Close()
		server.Close()
	}
}
