package devnet

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Second clients without any block are put beside an operator whose chains have some, and have to judge all that follow.
// Then one of them stops: its chain alone waits for it.
func TestSecondClients(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	engines := map[sequence.ChainID]config.Engine{}
	cfg := DefaultConfig(log.NewLogger(log.DiscardHandler()))
	cfg.Dir, cfg.NoProposer, cfg.LeanGenesis = t.TempDir(), true, true
	cfg.Sequencer = func(s *config.SharedSequencer) {
		if len(engines) > 0 {
			s.SecondEngines, s.SecondClient = engines, second.Require
		}
	}
	d, err := Start(ctx, cfg)
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Stop(context.WithoutCancel(ctx))) }()
	require.NoError(t, d.AwaitOnTime(ctx))
	load, err := d.StartLoad(20)
	require.NoError(t, err)
	defer load.Stop()
	s := &set{Devnet: d, t: t, ctx: ctx}
	s.advances(d.Operator(0), 3)

	ports, err := FreePorts(len(d.Chains()))
	require.NoError(t, err)
	nodes := map[uint64]*embedded.Node{}
	configs := map[uint64]embedded.Config{}
	run := func(id uint64) {
		n, err := embedded.Start(configs[id])
		require.NoError(t, err)
		nodes[id] = n
	}
	for i, id := range d.Chains() {
		c := embedded.Config{Chain: sequence.ChainID(id), Genesis: d.Genesis().L2[id], DataDir: t.TempDir(), JWTSecret: [32]byte{9}, Cache: smallCache}
		c.Auth.Port = ports[i]
		configs[id], engines[c.Chain] = c, config.Engine{URL: fmt.Sprintf("ws://127.0.0.1:%d", ports[i]), JWT: c.JWTSecret}
		run(id)
		defer func() { nodes[id].Close() }()
	}
	require.NoError(t, d.StopNode(ctx))
	require.NoError(t, d.StartNode(ctx))
	s.advances(d.Operator(0), 5)
	follow := func() {
		for _, id := range d.Chains() {
			c, err := d.Operator(0).Eth(id)
			require.NoError(t, err)
			head, err := c.HeaderByNumber(ctx, nil)
			require.NoError(t, err)
			require.NoError(t, WaitFor(ctx, "the second client to follow", func(ctx context.Context) (bool, error) {
				at, err := nodes[id].Engine().Block(ctx, head.Number.Uint64())
				return at.Hash == head.Hash(), err
			}))
		}
	}
	follow()

	a, b := d.Chains()[0], d.Chains()[1]
	height := func(chain uint64) uint64 {
		c, err := d.Operator(0).Eth(chain)
		require.NoError(t, err)
		n, err := c.BlockNumber(ctx)
		require.NoError(t, err)
		return n
	}
	require.NoError(t, nodes[b].Close())
	from := height(b)
	require.NoError(t, WaitFor(ctx, "the other chain to go on", func(context.Context) (bool, error) { return height(a) > from+10, nil }))
	require.LessOrEqual(t, height(b), from+1)
	run(b)
	require.NoError(t, WaitFor(ctx, "the chain to catch up", func(context.Context) (bool, error) { return height(b) >= height(a), nil }))
	follow()
}
