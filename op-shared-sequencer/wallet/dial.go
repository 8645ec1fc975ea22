package wallet

import (
	"context"
	"net/http"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// Dial makes a client of a chain's public RPC over HTTP. It does not connect yet.
func Dial(url string) (*gethrpc.Client, error) {
	return gethrpc.DialOptions(context.Background(), url, gethrpc.WithHTTPClient(&http.Client{Transport: bounded{}}))
}

// bounded cuts off large answers: anybody can ask for all logs of a chain, and the operator would hold them in memory.
type bounded struct{}

func (bounded) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(request)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}
