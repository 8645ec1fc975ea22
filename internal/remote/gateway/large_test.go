package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
)

// fullBlock is the size of 18,000 logs.
const fullBlock = 12 << 20

func textOf(size int, midway func()) handled {
	return func(out http.ResponseWriter, id json.RawMessage) {
		fmt.Fprintf(out, `{"jsonrpc":"2.0","id":%s,"result":"%s`, id, strings.Repeat("a", size))
		midway()
		fmt.Fprint(out, `"}`)
	}
}

func TestLargeAnswersPass(t *testing.T) {
	w := newWorld(t)
	w.set(filterChanges, textOf(fullBlock, func() {}))
	socket := w.socket()
	defer socket.Close()
	var single, batched, onSocket string
	require.NoError(t, w.user.Call(&single, filterChanges, "0x1"))
	require.NoError(t, w.user.BatchCall([]gethrpc.BatchElem{{Method: filterChanges, Result: &batched}}))
	require.NoError(t, socket.Call(&onSocket, filterChanges, "0x1"))
	require.Equal(t, []int{fullBlock, fullBlock, fullBlock}, []int{len(single), len(batched), len(onSocket)})
}

func TestLargeAnswersNeedNoRoom(t *testing.T) {
	w, begun := newWorld(t), make(chan struct{})
	w.link().held.Claim(t.Context()).Overdraw(2 * ration.MaxHeld)
	const tracer = `"0x1",{"tracer":"callTracer"}`
	for method, params := range map[string]string{"eth_getLogs": "", "eth_getBlockReceipts": "", "debug_traceBlockByHash": tracer, "debug_traceBlockByNumber": tracer} {
		w.set(method, textOf(2*ration.SmallAnswer, func() { <-begun }))
		request := httptest.NewRequest(http.MethodPost, w.url, strings.NewReader(fmt.Sprintf(`{"jsonrpc":"2.0","id":"mine","method":%q,"params":[%s]}`, method, params)))
		request.Header.Set("Content-Type", "application/json")
		response, err := ethrpc.Transport.RoundTrip(request) // gzip would leave too little to send
		require.NoError(t, err)
		defer response.Body.Close()
		begun <- struct{}{}
		text, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		var answer struct{ ID, Result string }
		require.NoError(t, json.Unmarshal(text, &answer))
		require.Equal(t, "mine", answer.ID)
		require.Len(t, answer.Result, 2*ration.SmallAnswer)
	}
}

func TestHeldAnswersAreBounded(t *testing.T) {
	held := newHeldAnswers(8*ration.SmallAnswer, ration.Terms{})
	ctx, answered := context.WithCancel(t.Context())
	asking, timeOut := context.WithCancel(ctx)
	read := func(method string, parts int) error {
		_, err := held.readRest(asking, ctx, method, make([]byte, ration.SmallAnswer), bytes.NewReader(make([]byte, (parts-1)*ration.SmallAnswer)))
		return err
	}
	require.ErrorContains(t, read("eth_getLogs", 5), "query exceeds max results", "by which Ponder narrows its range")
	require.NoError(t, read("eth_getLogs", 3))
	require.NoError(t, held.Hold(ctx, 6*ration.SmallAnswer))
	require.True(t, transient(read("eth_getLogs", 3)))
	require.NoError(t, read(filterChanges, 20), "it cannot be asked for again")
	timeOut()
	require.NoError(t, read(filterChanges, 2), "usual changes never wait")
	require.ErrorIs(t, read(filterChanges, 20), context.Canceled, "only one at a time")
	answered()
	wait.Until(t, func() bool { return len(held.overdraft) == 0 && read("eth_getLogs", 3) == nil })
}

func TestFilterNeverHidesAGap(t *testing.T) {
	w := newWorld(t)
	w.set(filterChanges, status(http.StatusServiceUnavailable))
	require.Error(t, w.fails(filterChanges, "0x1"))
	w.set(filterChanges, textOf(2*ration.SmallAnswer, func() { panic(http.ErrAbortHandler) }))
	require.Error(t, w.fails(filterChanges, "0x2"))
	w.set(filterChanges, []any{})
	require.Empty(t, w.ask(filterChanges, "0x1"))
	require.ErrorContains(t, w.fails(filterChanges, "0x2"), "filter not found")
}
