package service

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

var publicPaths = []string{"/", "/eth/901", wallet.Path + "0x" + strings.Repeat("ab", 32) + "/901"}

// servingAllPaths has a gateway and wallets' RPCs, behind a proxy on the loopback.
func servingAllPaths(t *testing.T, rate float64) *Service {
	cfg, engines := realConfig(t)
	methods := gethrpc.NewServer()
	require.NoError(t, methods.RegisterName("eth", waitingClient{}))
	chain := httptest.NewServer(methods)
	t.Cleanup(chain.Close)
	clients := map[sequence.ChainID]string{901: chain.URL}
	s := &cfg.SharedSequencer
	s.Gateway, s.Wallets, s.RPCRate, s.RPCProxies = clients, clients, rate, []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	node := running(t, cfg, Options{Engines: engines})
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		require.NoError(t, node.Stop(context.Background()))
	})
	return node
}

func postAs(t *testing.T, user, url string, body io.Reader) (answer string) {
	r, err := http.NewRequest(http.MethodPost, url, body)
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-Forwarded-For", user)
	res, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	return string(text)
}

func TestEveryPathHasTheDoor(t *testing.T) {
	s := servingAllPaths(t, 0.001)
	for i, path := range publicPaths {
		url, user := s.SharedSequencerURL()+path, fmt.Sprint("192.0.2.", i)
		answer := postAs(t, user, url, io.MultiReader(strings.NewReader(strings.Repeat(" ", 5<<20+1))))
		require.Contains(t, answer, "the request is too large", path)

		answer = postAs(t, user, url, strings.NewReader(`[{"jsonrpc":"2.0","id":1,"method":"x_y"},{"jsonrpc":"2.0","id":2,"METHOD":"x_y"}]`))
		require.Contains(t, answer, `"id":1,"error":{"code":-32601`, "each user behind the proxy has a quota")
		require.Contains(t, answer, `"id":2,"error":{"code":-32005,"message":"too many requests of `+user, path)
	}
}

func TestOperatorLearnsOfRefusals(t *testing.T) {
	s := servingAllPaths(t, 0)
	sh := s.sequencer.(*shared)
	impatient, leave := context.WithTimeout(t.Context(), 0)
	defer leave()
	wait.Until(t, func() bool { // until all seats are taken
		return sh.shedding.gate.Visit("901", "").Enter(impatient, overload.Read, 0) != nil
	})
	wait.Until(t, func() bool { return reports(t, s, trouble.Overload) })
	families, err := sh.Metrics().Gather()
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(families), "op_shared_sequencer_gate_refused_total")

	answer := postAs(t, "192.0.2.1", s.SharedSequencerURL()+"/eth/901", strings.NewReader(`{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}`))
	require.Contains(t, answer, `"result":"0x1"`, "those who have the seats need no processor, so there are soon more")
}

func TestWhatPressesTheGate(t *testing.T) {
	now, head := time.Unix(1000, 300e6), eth.L2BlockRef{Time: 998}
	for name, c := range map[string]struct {
		status chains.Status
		want   overload.Chain
	}{
		"on time":      {chains.Status{Member: true, Head: head, BlockTime: 3, Working: true}, overload.Chain{Working: true}},
		"late":         {chains.Status{Member: true, Head: head, BlockTime: 2}, overload.Chain{Late: true}},
		"switched off": {chains.Status{Member: true, Head: head, BlockTime: 2, Reason: chains.Reason{Cause: chains.SwitchedOff}}, overload.Chain{}},
		"set aside":    {chains.Status{Member: true, Head: head, BlockTime: 2, LeftOut: true}, overload.Chain{Late: true, Apart: true}},
	} {
		c.want.Name = "0"
		require.Equal(t, []overload.Chain{c.want}, pressureOf([]chains.Status{c.status}, now), name)
	}
}
