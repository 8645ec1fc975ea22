package system

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// TestComeBack: one of four operators returns after the others have pruned its heights. None of them stops for
// its snapshot. Its engines get the safe blocks from L1, and the others from the snapshot.
//
// Stage: all
func TestComeBack(t *testing.T) {
	var keepFrom atomic.Uint64
	var peers [4][]string
	s := start(t, func(c *devnet.Config) {
		c.Operators = 4
		c.L2BlockTime = pace.Seconds(2)
		c.Subblocks = 4
		c.Encrypted = true
		c.OperatorOptions = func(i int, o *service.Options) {
			o.Consensus = func(cfg *cometbft.Config) {
				cfg.KeepHeights = 20
				cfg.Retain = keepFrom.Load
				peers[i] = cfg.Peers
			}
		}
	})
	absent := s.Operator(3)
	s.awaitHolders(4)
	require.NoError(t, absent.StopNode(s.ctx))
	left := s.agreedHeight(0)
	keepFrom.Store(left + 10)
	s.bridges(s.user(1), chainA, chainB) // it will be safe
	// Operators prune at every 100th height.
	pruned := ((left+50)/100 + 1) * 100
	s.until("the others to prune", func(context.Context) (bool, error) { return s.agreedHeight(0) > pruned, nil })

	require.NoError(t, absent.StartNode(s.ctx))
	s.until("status to name the command", func(context.Context) (bool, error) {
		out, _ := s.cli("", "status", "--rpc", absent.SharedSequencerURL(), "--node-rpc", "")
		return strings.Contains(out, "op-shared-sequencer snapshot fetch"), nil
	})
	later := s.head(chainA) + 3
	s.until("three more slots", func(context.Context) (bool, error) {
		active, err := absent.Rollup(chainA).SequencerActive(s.ctx)
		require.NoError(t, err)
		require.False(t, active, "it would keep a batcher")
		return s.head(chainA) >= later, nil
	})
	require.Contains(t, s.fetchPage(absent.SharedSequencerURL()+"/readyz"), "it is behind the set")
	require.NoError(t, absent.StopNode(s.ctx))
	s.awaitCrossSafe(s.slotNow() + 2) // so the snapshot begins above its engines
	require.NoError(t, s.StopBatchers())
	s.bridges(s.user(2), chainA, chainB) // it stays unsafe

	signed := s.signState(absent)
	_, code := s.cli("", "snapshot", "fetch", "--dir", s.settingsOf(absent, peers[3]))
	require.Zero(t, code)
	require.Equal(t, signed, s.signState(absent))
	require.NoError(t, absent.StartNode(s.ctx))
	s.has(absent)

	_, code = s.cli("", "snapshot", "create", "--data-dir", s.Operator(1).SequencerDir(), "--out", filepath.Join(t.TempDir(), "file"))
	require.Zero(t, code)

	// From here on nothing is agreed without its votes.
	require.NoError(t, s.Operator(2).Stop(s.ctx))
	b, _ := s.bridge(s.user(3), chainA, chainB)
	s.executes(b.Encrypted(s.user(3)))
	var report audit.Report
	code = s.cliJSON(&report, "", "audit", "--data-dir", absent.SequencerDir(), "--operators", absent.OperatorsFile())
	require.NotZero(t, report.Transactions, "exit code %d", code)
	require.Empty(t, report.Violations)
}

// signState returns the files that keep an operator from voting or signing twice.
func (s *scenario) signState(o *devnet.Operator) (files [][]byte) {
	for _, name := range []string{"priv_validator_state.json", "subblock_sign_state", "cs.wal/wal"} {
		data, err := os.ReadFile(filepath.Join(config.ConsensusDir(o.SequencerDir()), "data", name))
		require.NoError(s.t, err)
		files = append(files, data)
	}
	return files
}

// settingsOf returns a directory with an operator's op-node.env, as far as a fetch reads it.
func (s *scenario) settingsOf(o *devnet.Operator, peers []string) string {
	env := fmt.Sprintf("%[1]sDATA_DIR=%[2]s\n%[1]sOPERATORS=%[3]s\n%[1]sCONSENSUS_PEERS=%[4]s\n",
		"OP_NODE_SHARED_SEQUENCER_", o.SequencerDir(), o.OperatorsFile(), strings.Join(peers, ","))
	dir := s.t.TempDir()
	require.NoError(s.t, os.WriteFile(filepath.Join(dir, "op-node.env"), []byte(env), 0o600))
	return dir
}
