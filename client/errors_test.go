package client

import (
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

func TestTooManyRequests(t *testing.T) {
	// The responses of a proxy and of an earlier version.
	require.Equal(t, CodeRate, ErrorCode(fromRPC("status", gethrpc.HTTPError{StatusCode: 429, Body: []byte("<html>")})))
	require.Equal(t, CodeRate, ErrorCode(fromRPC("status", &Error{Code: codeRateBefore, Message: "slow down"})))
	require.Zero(t, ErrorCode(fromRPC("status", gethrpc.HTTPError{StatusCode: 502})))
}
