package fork

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

func TestFaultsAreToldApart(t *testing.T) {
	coded := func(code int, message string) error { return &gethrpc.JsonError{Code: code, Message: message} }
	withStatus := func(status int, body string) error {
		return gethrpc.HTTPError{StatusCode: status, Status: http.StatusText(status), Body: []byte(body)}
	}
	for want, all := range map[fault][]error{
		rateLimit: {
			coded(-32005, "request limit"), coded(-32000, "Rate limit exceeded"), withStatus(503, `{"error":{"code":-32016,"message":"over capacity"}}`),
			errors.New("websocket: bad handshake (HTTP status 429 Too Many Requests)"),
		},
		passing: {
			coded(-32000, "header for hash not found"), coded(-32019, "block is out of range"), coded(-32602, "block range extends beyond current head block"),
			coded(-32001, "block not found: hash 0x12"), withStatus(504, ""), errNull, &net.DNSError{IsTimeout: true},
		},
		tooWide: {
			coded(-32005, "query returned more than 10000 results"), coded(-32602, "query exceeds max block range 100000"), withStatus(413, ""),
			coded(-32602, "Log response size exceeded"),
		},
		unknownForm: {coded(-32601, "the method does not exist"), coded(-32000, "json: cannot unmarshal object")},
		lasting: {
			coded(-32000, "missing trie node"), withStatus(401, ""), &net.DNSError{IsNotFound: true}, errors.New("websocket: bad handshake (HTTP status 404 Not Found)"),
			revert{&gethrpc.JsonError{Code: 3, Message: "execution reverted: rate limit, try again"}},
		},
	} {
		for _, err := range all {
			require.Equal(t, want, faultOf(err), err.Error())
		}
	}
}

func TestNoRedirectLeavesTLS(t *testing.T) {
	secure := []*http.Request{{URL: &url.URL{Scheme: "https"}}}
	require.ErrorIs(t, checkRedirect(&http.Request{URL: &url.URL{Scheme: "http"}}, secure), errRedirectDown)
	require.NoError(t, checkRedirect(&http.Request{URL: &url.URL{Scheme: "https"}}, secure))
}
