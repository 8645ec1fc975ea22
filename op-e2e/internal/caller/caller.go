// Package caller makes a load's requests arrive as those of the public do: each caller has an address of its own, and
// retries as its library does.
//
// All connections come from the loopback, which no limit applies to. So the node must name the loopback as its proxy,
// and a caller names its address in X-Forwarded-For.
package caller

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// Header has the caller's address.
const Header = "X-Forwarded-For"

// Proxy is the value for --shared-sequencer.rpc.proxies.
var Proxy = netip.MustParsePrefix("127.0.0.1/32")

// User returns the address of an honest user, and Stranger that of a sender of junk. Both are in 198.18.0.0/15, which is
// reserved for benchmarks. They repeat after 65,536.
func User(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)}) }

// Stranger is never a User.
func Stranger(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 19, byte(i >> 8), byte(i)}) }

// Stranger6 is Stranger for IPv6: each has a /64 of the range for documentation.
func Stranger6(i int) netip.Addr {
	address := [16]byte{0x20, 0x01, 0x0d, 0xb8, 15: 1}
	binary.BigEndian.PutUint32(address[4:], uint32(i))
	return netip.AddrFrom16(address)
}

// connections are shared by all callers, as those of a proxy are.
var connections = &http.Transport{MaxIdleConnsPerHost: 1 << 13, IdleConnTimeout: 5 * time.Second, DisableCompression: true}

// Caller is an http.RoundTripper for JSON-RPC.
type Caller struct {
	Address netip.Addr
	Library Library
	// Retries counts the requests that were repeated. It may be nil.
	Retries *atomic.Int64
}

// Dial takes an HTTP URL, so there is nothing to close.
func (c Caller) Dial(url string) *rpc.Client {
	return must.Get(rpc.DialOptions(context.Background(), url, rpc.WithHTTPClient(&http.Client{Transport: c})))
}

// RoundTrip returns the last answer that the library would wait for. If the context ends between two attempts, that is the refusal.
func (c Caller) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	call, err := io.ReadAll(req.Body)
	if err != nil {
		return nil, err
	}
	for attempt := 0; ; attempt++ {
		res, body, err := c.attempt(req, call)
		if err != nil {
			return nil, err
		}
		got := answer{status: res.StatusCode, retryAfter: res.Header.Get("Retry-After"), body: body}
		pause, again := c.Library.pause(call, got, attempt, rand.Float64())
		if !again || !generator.Sleep(req.Context(), pause) {
			return res, nil
		}
		if c.Retries != nil {
			c.Retries.Add(1)
		}
	}
}

// attempt returns a response whose body is in memory.
func (c Caller) attempt(original *http.Request, call []byte) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(original.Context(), c.Library.patience())
	defer cancel()
	req := original.Clone(ctx)
	req.Body = io.NopCloser(bytes.NewReader(call))
	req.Header.Set(Header, c.Address.String())
	res, err := connections.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, nil, err
	}
	read := *res
	read.Body = io.NopCloser(bytes.NewReader(body))
	return &read, body, nil
}

// laterCodes are the errors that tell a caller to try again later.
var laterCodes = []int{client.CodeRate, client.CodePoolFull, client.CodeSenderLimit, client.CodeBusy, client.CodeUnavailable}

// Refused says whether a node has answered that it has no room for a call now.
func Refused(err error) bool {
	if status, ok := errors.AsType[rpc.HTTPError](err); ok {
		return status.StatusCode == http.StatusTooManyRequests || status.StatusCode == http.StatusServiceUnavailable
	}
	coded, ok := errors.AsType[rpc.Error](err)
	return ok && slices.Contains(laterCodes, coded.ErrorCode())
}
