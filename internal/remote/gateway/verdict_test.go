package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

func TestVerdictAndRoute(t *testing.T) {
	var (
		first    = standing{}
		far      = standing{farAhead: true}
		follows  = standing{othersAtSequencer: true}
		replaces = standing{replacesAtSequencer: true}
	)
	for name, c := range map[string]struct {
		evidence
		standing
		verdict
		route
	}{
		"not tried":                       {evidence{}, first, unknown, toSequencer},
		"not tried, far ahead":            {evidence{}, far, unknown, toSequencer},
		"stays at home":                   {evidence{exact: true, selfSufficient: true}, first, plain, toMempool},
		"reverts at home":                 {evidence{exact: true}, first, plain, toMempool},
		"cannot call":                     {evidence{confined: true}, far, plain, toMempool},
		"calls":                           {evidence{exact: true, reached: true}, first, remote, toSequencer},
		"calls, and catches the revert":   {evidence{reached: true, selfSufficient: true}, far, remote, toSequencer},
		"insists":                         {evidence{insists: true, confined: true}, first, remote, toSequencer},
		"succeeds before a gap is filled": {evidence{selfSufficient: true}, first, unknown, preferSequencer},
		"succeeds far ahead":              {evidence{selfSufficient: true}, far, unknown, toMempool},
		"succeeds without a remote one":   {evidence{selfSufficient: true}, follows, unknown, preferSequencer},
		"plain after a remote one":        {evidence{confined: true}, follows, plain, besideNeighbours},
		"cancels a remote one":            {evidence{confined: true}, replaces, plain, toSequencer},
	} {
		assert.Equal(t, c.verdict, verdictOf(c.evidence), name)
		assert.Equal(t, c.route, routeOf(c.evidence, c.standing), name)
	}
}

func TestReadWithoutAVerdict(t *testing.T) {
	const tryAgain = "429 Too Many Requests"
	for name, c := range map[string]struct {
		trial, call any
		want        string
	}{
		"a fallback's value":       {status(http.StatusTooManyRequests), "0x00", tryAgain},
		"the router's revert":      {status(http.StatusBadGateway), errors.New("execution reverted"), tryAgain},
		"a failure after a catch":  {status(http.StatusBadGateway), errors.New("invalid opcode"), tryAgain},
		"a client without trials":  {errors.New("no such method"), errors.New("execution reverted"), tryAgain},
		"a call that does not run": {errors.New("missing trie node"), errors.New("missing trie node"), "missing trie node"},
		"a client that is down":    {status(http.StatusBadGateway), status(http.StatusBadGateway), "does not answer"},
	} {
		w := newWorld(t)
		w.set("eth_createAccessList", c.trial)
		w.set("eth_simulateV1", c.trial)
		for method, last := range map[string]any{"eth_call": nil, "eth_estimateGas": nil, "debug_traceCall": object{"tracer": "callTracer"}} {
			w.set(method, c.call)
			require.ErrorContains(t, w.fails(method, object{}, "latest", last), c.want, "%s, %s", name, method)
		}
	}
}

func TestReadAndTrialHaveOneState(t *testing.T) {
	w := newWorld(t)
	w.set("eth_call latest", "0xbad0")
	require.Equal(t, "0x01", w.ask("eth_call", object{}, "latest"), "a block may have come since the trial")
	w.set("eth_call 0x64", errors.New("header not found"))
	require.ErrorContains(t, w.fails("eth_call", object{}), "try again", "the user has not named that block")
	require.EqualError(t, w.fails("eth_call", object{}, "0x64"), "header not found")

	w.locked(func() { w.answer = &synccall.Answer{Succeeded: true, ReturnData: []byte{2}} })
	w.set("eth_call pending", handled(func(out http.ResponseWriter, _ json.RawMessage) {
		w.answers["eth_createAccessList"] = touchesWant
		fmt.Fprint(out, `{"result":"0xbad0"}`)
	}))
	require.Equal(t, "0x02", w.ask("eth_call", object{}, "pending"), "a subblock has")
}
