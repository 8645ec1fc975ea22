package service

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/listen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

func readyz(t *testing.T, url string) string {
	answer, err := http.Get(url)
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return string(text)
}

func reports(t *testing.T, s *Service, kind trouble.Kind) bool {
	c, err := client.Dial(t.Context(), s.SharedSequencerURL())
	require.NoError(t, err)
	defer c.Close()
	status, err := c.Status(t.Context())
	require.NoError(t, err)
	return slices.ContainsFunc(status.Troubles, func(t client.Trouble) bool { return t.Kind == string(kind) })
}

// gatewayClient returns the gateways' setting for a client of chain 901, which fails while down is set.
func gatewayClient(t *testing.T, down *atomic.Bool) map[sequence.ChainID]string {
	methods := gethrpc.NewServer()
	require.NoError(t, methods.RegisterName("eth", waitingClient{}))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			panic(http.ErrAbortHandler)
		}
		methods.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return map[sequence.ChainID]string{901: server.URL}
}

func TestReadinessCoversTheGateway(t *testing.T) {
	cfg, engines := realConfig(t)
	var down atomic.Bool
	cfg.SharedSequencer.Gateway = gatewayClient(t, &down)
	s := running(t, cfg, Options{Engines: engines})
	defer s.Stop(t.Context())
	for _, want := range []bool{true, false} {
		down.Store(want)
		wait.Until(t, func() bool { return reports(t, s, trouble.Gateway) == want })
		require.Equal(t, want, strings.Contains(readyz(t, s.SharedSequencerURL()+"/readyz/901"), "gateway"))
		require.NotContains(t, readyz(t, s.SharedSequencerURL()+"/readyz/902"), "gateway")
	}
}

func TestStopWaitsForBalancers(t *testing.T) {
	cfg, engines := realConfig(t)
	cfg.SharedSequencer.Gateway = gatewayClient(t, new(atomic.Bool))
	cfg.Access.StopDelay = time.Hour
	s := running(t, cfg, Options{Engines: engines})
	url, stopped := s.SharedSequencerURL(), make(chan error, 1)
	go func() { stopped <- s.Stop(context.WithoutCancel(t.Context())) }()
	wait.Until(t, func() bool { return strings.Contains(readyz(t, url+"/readyz"), "it is stopping") })
	wallet, err := gethrpc.Dial(url + "/eth/901")
	require.NoError(t, err)
	defer wallet.Close()
	require.NoError(t, wallet.Call(nil, "eth_sendRawTransaction", "0x02"), "a balancer still sends users here")

	s.requestStop(io.ErrUnexpectedEOF) // a failure ends the delay
	require.NoError(t, wait.Next(t, stopped))
	require.Less(t, stopLimit(flags.StopDelay.Value), 10*time.Second)
}

func TestStatusWarnsOfTheCertificate(t *testing.T) {
	for daysLeft, isProblem := range map[int]bool{3: false, -3: true} {
		cfg, engines := realConfig(t)
		cert, key, err := listen.SelfSigned([]string{"localhost"}, time.Now().AddDate(-10, 0, daysLeft))
		require.NoError(t, err)
		file := filepath.Join(t.TempDir(), "tls.pem")
		require.NoError(t, os.WriteFile(file, append(cert, key...), 0o600))
		cfg.Access.CertFile, cfg.Access.KeyFile = file, file
		s := running(t, cfg, Options{Engines: engines})
		wait.Until(t, func() bool { return reports(t, s, trouble.Certificate) })
		problems := strings.Join(s.sequencer.(*shared).api.status.pageProblems(), "\n")
		require.Equal(t, isProblem, strings.Contains(problems, "TLS certificate"), problems)
		stop(t, s)
	}
}
