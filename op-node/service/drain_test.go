package service

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// waitingClient has a receipt once the test gives it one.
type waitingClient struct{ sent, receipts chan string }

func (c waitingClient) SendRawTransactionSync(raw string) string {
	c.sent <- raw
	return <-c.receipts
}

func (waitingClient) SendRawTransaction(raw string) string { return raw }

func (waitingClient) BlockNumber() string { return "0x1" }

func TestStopAnswersWhatWasTaken(t *testing.T) {
	chain, methods := waitingClient{make(chan string), make(chan string)}, gethrpc.NewServer()
	require.NoError(t, methods.RegisterName("eth", chain))
	server := httptest.NewServer(methods)
	defer server.Close()
	defer close(chain.receipts)
	cfg, engines := realConfig(t)
	cfg.SharedSequencer.Gateway = map[sequence.ChainID]string{901: server.URL}
	for _, scheme := range []string{"http", "ws"} {
		s := running(t, cfg, Options{Engines: engines})
		url := s.SharedSequencerURL()
		wallet, err := gethrpc.Dial(strings.Replace(url, "http", scheme, 1) + "/eth/901")
		require.NoError(t, err)
		defer wallet.Close()
		var receipt string
		answered, stopped := make(chan error, 1), make(chan error, 1)
		go func() { answered <- wallet.Call(&receipt, "eth_sendRawTransactionSync", "0x01") }()
		wait.Next(t, chain.sent)

		go func() { stopped <- s.Stop(t.Context()) }()
		wait.Until(t, func() bool {
			err = wallet.Call(nil, "eth_sendRawTransaction", "0x02")
			return err != nil
		})
		require.ErrorContains(t, err, "this node is stopping")
		require.NoError(t, wallet.Call(nil, "eth_blockNumber"), "reads go on")
		ready, err := http.Get(url + "/readyz")
		require.NoError(t, err)
		defer ready.Body.Close()
		why, _ := io.ReadAll(ready.Body)
		require.Contains(t, string(why), `"problem":"it is stopping"`)

		chain.receipts <- "receipt"
		require.NoError(t, wait.Next(t, answered))
		require.Equal(t, "receipt", receipt)
		require.NoError(t, wait.Next(t, stopped))
	}
}
