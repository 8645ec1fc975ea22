package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Bob has another flag and another rollup config. The flag counts only until the set has agreed on parameters.
func TestStatusNamesOperatorsThatDiffer(t *testing.T) {
	for params, want := range map[protocol.Params][]string{
		{}:                 {"operator bob has rollup-config.902=", "operator bob has subblocks-per-slot=5, expected 1"},
		protocol.Default(): {"operator bob has rollup-config.902="},
	} {
		genesis := &operators.Genesis{Set: "test", Time: time.Now().UTC(), Params: params}
		var peers []string
		var starts []func() *Service
		for _, name := range []string{"alice", "bob"} {
			cfg, engines := realConfig(t)
			ss := &cfg.SharedSequencer
			key, err := crypto.GenerateKey()
			require.NoError(t, err)
			keys, err := cometbft.InitKeys(config.ConsensusDir(ss.DataDir))
			require.NoError(t, err)
			port, err := freeport.Reserve()
			require.NoError(t, err)
			ss.Rotation = config.CometBFT
			ss.Agreement.Operators, ss.Agreement.OperatorKey, ss.Agreement.Listen = genesis, key, fmt.Sprintf("127.0.0.1:%d", port)
			peers = append(peers, keys.NodeID+"@"+ss.Agreement.Listen)
			genesis.Chains = ss.Chains
			genesis.Operators = append(genesis.Operators, operators.Operator{Name: name, Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: keys.ConsensusKey, Power: 1})
			if name == "bob" {
				ss.Subblocks = 5
				cfg.Nodes[ss.Chains[1].ID()].Rollup.SeqWindowSize++
			}
			starts = append(starts, func() *Service {
				ss.Agreement.Peers = peers
				return running(t, cfg, Options{Engines: engines})
			})
		}
		alice, bob := starts[0](), starts[1]()
		c, err := client.Dial(t.Context(), alice.SharedSequencerURL())
		require.NoError(t, err)
		var got []string
		wait.Until(t, func() bool {
			o, err := (&overview.Taker{Sequencer: c, Now: time.Now}).Take(t.Context())
			if err != nil {
				return false
			}
			for _, p := range o.Problems {
				if strings.HasPrefix(p.Text, "operator bob has") {
					got = append(got, p.Text)
				}
			}
			return len(got) > 0
		})
		require.Len(t, got, len(want))
		for i := range want {
			require.Contains(t, got[i], want[i])
		}
		c.Close()
		stop(t, alice)
		stop(t, bob)
	}
}

func TestSoloOperatorKeepsItsOrdering(t *testing.T) {
	for version := protocol.V1; version <= protocol.Highest(); version++ {
		cfg, engines := realConfig(t)
		ss := &cfg.SharedSequencer
		ss.SoloVersion, ss.Order, ss.BundleOrder, ss.BundleShare = version, "fcfs", "auction", 30
		s := running(t, cfg, Options{Engines: engines})
		c, err := client.Dial(t.Context(), s.SharedSequencerURL())
		require.NoError(t, err)
		status, err := c.Status(t.Context())
		require.NoError(t, err)
		require.Equal(t, &client.Ordering{Order: "fcfs", BundleOrder: "auction", BundleShare: 30}, status.Ordering, "version %d", version)
		c.Close()
		stop(t, s)
	}
}
