package caller

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLibrariesPause(t *testing.T) {
	const ms = time.Millisecond
	shed := answer{status: 429, retryAfter: "01"}
	coded := answer{status: 200, body: []byte(`{"error":{"code":-32005}}`)}
	for name, c := range map[string]struct {
		library Library
		method  string
		got     answer
		pauses  []time.Duration
	}{
		"viem obeys Retry-After":       {Viem, "eth_call", shed, []time.Duration{time.Second, time.Second, time.Second}},
		"viem backs off without it":    {Viem, "eth_call", coded, []time.Duration{150 * ms, 300 * ms, 600 * ms}},
		"viem never repeats a send":    {Viem, "eth_sendRawTransactionSync", shed, nil},
		"viem takes a result":          {Viem, "eth_call", answer{status: 200}, nil},
		"the SDK repeats a bundle":     {SDK, "sharedseq_sendBundle", shed, []time.Duration{150 * ms, 300 * ms, 600 * ms}},
		"but not one that may be in":   {SDK, "sharedseq_sendBundle", answer{status: 502}, nil},
		"ethers goes by the status":    {Ethers, "eth_call", coded, nil},
		"ethers does not repeat a 503": {Ethers, "eth_call", answer{status: 503}, nil},
		"ethers reads milliseconds":    {Ethers, "eth_call", answer{status: 429, retryAfter: "1"}, []time.Duration{ms, ms, ms, ms, ms, ms, ms, ms, ms, ms, ms}},
		"ethers repeats a send": {Ethers, "eth_sendRawTransaction", shed, []time.Duration{
			0, 250 * ms, 500 * ms, 1000 * ms, 2000 * ms, 4000 * ms, 8000 * ms, 16_000 * ms, 32_000 * ms, 64_000 * ms, 128_000 * ms,
		}},
		"Go repeats nothing": {Go, "eth_call", shed, nil},
	} {
		var pauses []time.Duration
		for {
			pause, again := c.library.pause(fmt.Appendf(nil, `{"method":%q}`, c.method), c.got, len(pauses), 0.5)
			if !again {
				break
			}
			pauses = append(pauses, pause)
		}
		require.Equal(t, c.pauses, pauses, name)
	}
}

func TestACallerNamesItsAddressInEachAttempt(t *testing.T) {
	var attempts, retries atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if attempts.Add(1)%3 != 0 {
			w.Header().Set("Retry-After", "00")
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":1,"result":%q}`, r.Header.Get(Header))
	}))
	defer node.Close()
	c := Caller{Address: User(258), Library: Viem, Retries: &retries}.Dial(node.URL)

	var seen string
	require.NoError(t, c.Call(&seen, "eth_call"))
	require.Equal(t, "198.18.1.2", seen)
	require.EqualValues(t, 2, retries.Load())

	require.True(t, Refused(c.Call(nil, "eth_sendRawTransaction")))
	require.EqualValues(t, 4, attempts.Load())
}
