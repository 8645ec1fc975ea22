package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

var aCall = object{"to": user}

// onUnpatchedEngine has a client that is this node's engine, and cannot watch a call. The gateway has found that out.
func onUnpatchedEngine(t *testing.T) *world {
	w := newWorld(t)
	w.locked(func() {
		w.tried, w.head.Number = new(engine.Tried), 0x64
		w.answer = &synccall.Answer{Succeeded: true, ReturnData: []byte{2}}
	})
	w.ask("eth_call", aCall)
	return w
}

// calls returns the result of an eth_call, and how many requests the client got for it.
func (w *world) calls(args ...any) (result any, requests int) {
	w.t.Helper()
	w.locked(func() { w.requests = 0 })
	result = w.ask("eth_call", args...)
	w.locked(func() { requests = w.requests })
	return result, requests
}

func TestPlainCallTakesOneRequest(t *testing.T) {
	w := onUnpatchedEngine(t)
	w.set("eth_call latest", "0xbad0")
	for _, args := range [][]any{{aCall}, {aCall, "latest"}, {aCall, "latest", object{user.Hex(): object{"nonce": "0x1"}}}} {
		result, requests := w.calls(args...)
		require.Equal(t, "0x01", result)
		require.Equal(t, 1, requests, args)
	}

	large := "0x" + strings.Repeat("ab", ration.SmallAnswer)
	w.set("eth_call", large)
	result, requests := w.calls(aCall)
	require.Equal(t, large, result)
	require.Equal(t, 1, requests)

	w.set("eth_call", errors.New("execution reverted"))
	require.EqualError(t, w.fails("eth_call", aCall), "execution reverted")
}

// In each case the batch's own eth_call has a wrong result.
func TestBatchNeverGuesses(t *testing.T) {
	only := func(answers string) handled {
		return func(out http.ResponseWriter, _ json.RawMessage) { fmt.Fprint(out, answers) }
	}
	const head, list, call = `{"id":0,"result":"0x64"}`, `{"id":1,"result":{}}`, `{"id":2,"result":"0xbad0"}`
	for name, c := range map[string]struct {
		answers object
		want    string
	}{
		"a contract has caught the router's revert": {object{"eth_createAccessList": touchesWant, "eth_call": "0xbad0"}, "0x02"},
		"only more gas reaches the router": {object{
			"eth_createAccessList": object{"gasUsed": "0x1000000"}, `eth_createAccessList "gas":"0x2faf080"`: touchesWant, "eth_call": "0xbad0",
		}, "0x02"},
		"only a simulation tells": {object{
			"eth_createAccessList": errors.New("not supported"), "eth_simulateV1": usesGas("0x1"), `eth_simulateV1 "0xfe"`: usesGas("0x2"), "eth_call": "0xbad0",
		}, "0x02"},
		"the client has a newer block": {object{"eth_blockNumber": "0x65", "eth_call 0x64": "0xbad0"}, "0x01"},
		"the client has gone back":     {object{"eth_blockNumber": "0x63", "eth_call 0x64": "0xbad0"}, "0x01"},
		"a proxy refuses batches":      {object{"a batch": status(http.StatusBadRequest)}, "0x01"},
		"one error for the batch":      {object{"a batch": only(`{"id":null,"error":{"code":-32600,"message":"too large"}}`)}, "0x01"},
		"no head":                      {object{"a batch": only("[" + list + "," + call + "]")}, "0x01"},
		"no list":                      {object{"a batch": only("[" + head + "," + call + `,{"id":null,"result":{}},{"id":3,"result":{}}]`)}, "0x01"},
		"a null list":                  {object{"a batch": only("[" + head + "," + call + `,{"id":1,"result":null}]`)}, "0x01"},
		"no call":                      {object{"a batch": only("[" + head + "," + list + "]")}, "0x01"},
		"the block is gone":            {object{"a batch": only("[" + head + "," + list + `,{"id":2,"error":{"code":-32000,"message":"header not found"}}]`)}, "0x01"},
		"no room for the call's result": {
			object{"a batch": only("[" + head + "," + list + `,{"id":2,"error":{"code":-32003,"message":"response too large"}}]`)}, "0x01",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := onUnpatchedEngine(t)
			for method, answer := range c.answers {
				w.set(method, answer)
			}
			require.Equal(t, c.want, w.ask("eth_call", aCall))
		})
	}
}
