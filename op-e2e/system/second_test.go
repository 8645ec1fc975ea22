package system

import (
	"context"
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/second"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// secondClients: clients without any block are put beside an operator whose chains have some, and have to judge all that follow.
// Then one of them stops: its chain alone waits for it.
func secondClients(s *scenario) {
	s.load(10)
	engines, configs, nodes := map[sequence.ChainID]config.Engine{}, map[uint64]embedded.Config{}, map[uint64]*embedded.Node{}
	run := func(id uint64) {
		n, err := embedded.Start(configs[id])
		require.NoError(s.t, err)
		nodes[id] = n
	}
	for _, id := range s.Chains() {
		c := embedded.Config{
			Chain: sequence.ChainID(id), Genesis: s.Genesis().L2[id], DataDir: s.t.TempDir(), JWTSecret: [32]byte{9},
			Cache: embedded.Cache{Database: 16, State: 16, Snapshot: 16},
		}
		c.Auth.Port = freePort(s.t)
		configs[id], engines[c.Chain] = c, config.Engine{URL: fmt.Sprintf("ws://127.0.0.1:%d", c.Auth.Port), JWT: c.JWTSecret}
		run(id)
		s.t.Cleanup(func() { nodes[id].Close() })
	}
	s.reconfigure(func(c *config.Config) {
		c.SharedSequencer.SecondEngines, c.SharedSequencer.SecondClient = engines, second.Require
	})
	follow := func() {
		s.awaitSlots(2)
		for id, head := range s.heads() {
			s.until("the second client to follow", func(ctx context.Context) (bool, error) {
				at, err := nodes[id].Engine().Block(ctx, head.Number)
				return at.Hash == head.Hash, err
			})
		}
	}
	follow()

	require.NoError(s.t, nodes[chainB].Close())
	from := s.head(chainB)
	s.awaitBlocks(chainA, 10)
	require.LessOrEqual(s.t, s.head(chainB), from+1)
	run(chainB)
	s.catchUp()
	follow()
}
