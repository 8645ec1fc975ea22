package preflight

import (
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/node"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// gatewayBefore gives chain 10 a gateway, whose client is an op-geth with a cap on fees.
func (s *setup) gatewayBefore(feeCap float64) *setup {
	client, err := embedded.StartWith(embedded.Config{
		Chain: 10, Genesis: enginetest.NewChain(10, 1).Genesis, Log: log.NewLogger(log.DiscardHandler()),
		Cache: embedded.Cache{Database: 1, State: 1, Snapshot: 1}, HTTP: &embedded.Listen{Host: "127.0.0.1"}, Auth: embedded.Listen{Host: "127.0.0.1"}, JWTSecret: [32]byte{1},
	}, func(c *ethconfig.Config, _ *node.Config) { c.RPCTxFeeCap = feeCap })
	require.NoError(s.t, err)
	s.t.Cleanup(func() { client.Close() })
	return s.client(nil).with(".gateway=10=" + client.HTTPEndpoint())
}

func TestFeeCapIsComparedWithTheClients(t *testing.T) {
	const fine, lower = "ok: chain 10: its gateway takes all fees", "warning: chain 10: its client takes fees above"
	for _, c := range []struct {
		client  float64
		gateway string
		want    string
	}{{1, "1", fine}, {1, "2", fine}, {1.01, "1", lower}, {0, "1", lower}, {1, "0.5", lower}} {
		s := (&setup{operator: newOperator(t), t: t}).gatewayBefore(c.client).with(".gateway.fee-cap=" + c.gateway)
		require.Contains(t, strings.Join(s.check(t, s.opts), "\n"), c.want, "%+v", c)
	}
}
