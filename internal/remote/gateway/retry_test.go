package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

func (w *world) open(body string) *http.Response {
	response, err := http.Post(w.url, "application/json", strings.NewReader(body))
	require.NoError(w.t, err)
	return response
}

func (w *world) socket() *gethrpc.Client {
	socket, err := gethrpc.Dial(strings.Replace(w.url, "http", "ws", 1))
	require.NoError(w.t, err)
	return socket
}

var firstCode = regexp.MustCompile(`"code":(-\d+)`)

// outcome is the status and the first error code of a request.
func (w *world) outcome(body string) string {
	response := w.open(body)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	require.NoError(w.t, err)
	require.Regexp(w.t, firstCode, string(text))
	return fmt.Sprintf("%d %s", response.StatusCode, firstCode.FindSubmatch(text)[1])
}

func TestHowTryAgainIsSent(t *testing.T) {
	call := func(method, params string) string {
		return fmt.Sprintf(`{"jsonrpc":"2.0","id":"x","method":%q,"params":[%s]}`, method, params)
	}
	batch := func(calls ...string) string { return " [" + strings.Join(calls, ",") + "]" }
	var (
		busy, down = call("eth_getBalance", ""), call("eth_getLogs", "")
		untold     = call("eth_call", "{}")
		calledAway = call("eth_estimateGas", string(*encoded(touchesWant)))
		send       = call("eth_sendRawTransaction", `"0x01"`)
	)
	w := newWorld(t)
	w.locked(func() { w.answer = &synccall.Answer{Refused: synccall.ErrChainAway} })
	w.set("eth_getBalance", status(http.StatusTooManyRequests))
	w.set("eth_getProof", status(http.StatusForbidden))
	w.set("eth_getStorageAt", errors.New("missing trie node"))
	for _, method := range []string{"eth_getLogs", "eth_createAccessList", "eth_sendRawTransaction"} {
		w.set(method, status(http.StatusBadGateway))
	}
	for request, want := range map[string]string{
		busy:       "429 -38106",
		down:       "503 -38106",
		calledAway: "429 -32000",
		untold:     "429 -38105",
		send:       "200 -38106",

		call("eth_getProof", ""):     "200 -38106",
		call("eth_getStorageAt", ""): "200 -32000",

		batch(down, untold): "429 -32005",
		batch(untold):       "429 -32005",
		batch(down, send):   "200 -32005",
		batch(send, down):   "200 -38106",
		batch(down, call(filterChanges, `"0x1"`)):                       "200 -32005",
		batch(`{"jsonrpc":"2.0","method":"eth_getLogs"}`, `{}`, `null`): "200 -32600",
	} {
		assert.Equal(t, want, w.outcome(request), request)
	}

	socket := w.socket()
	defer socket.Close()
	var failure *gethrpc.JsonError
	require.ErrorAs(t, socket.Call(nil, "eth_getLogs"), &failure)
	require.Equal(t, client.CodeRate, failure.Code)
	require.ErrorAs(t, socket.Call(nil, "eth_call", object{}), &failure)
	require.Equal(t, client.CodeRate, failure.Code)
	require.Equal(t, object{"kind": "unknown", "code": float64(client.CodeBusy)}, failure.Data)
}

func TestSendOutlastsARefusal(t *testing.T) {
	w := newWorld(t)
	w.set("eth_sendRawTransaction", handled(func(out http.ResponseWriter, _ json.RawMessage) {
		w.answers["eth_sendRawTransaction"] = common.Hash{}
		out.WriteHeader(http.StatusTooManyRequests)
	}))
	require.NoError(t, w.send(newTx(0, 10)))
	require.Equal(t, 2, w.forwarded())
}
