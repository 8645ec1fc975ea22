package service

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sync"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestOtherSourcesOfBlocksAreOff(t *testing.T) {
	replica := &opnodeconfig.Config{
		ExperimentalOPStackAPI: true,
		Sync:                   sync.Config{SyncMode: sync.ELSync, OffsetELSafe: 1, L2FollowSourceEndpoint: "set", NeedInitialResetEngine: true},
	}
	member, other := eth.ChainIDFromUInt64(901), eth.ChainIDFromUInt64(902)
	nodes := func(r config.Rotation) map[eth.ChainID]*opnodeconfig.Config {
		return withAgreedBlocksOnly(map[eth.ChainID]*opnodeconfig.Config{member: replica, other: replica},
			&config.SharedSequencer{Rotation: r, Chains: []sequence.ChainID{901}}, log.NewLogger(log.DiscardHandler()))
	}
	require.Equal(t, &opnodeconfig.Config{}, nodes(config.CometBFT)[member])
	require.True(t, nodes(config.CometBFT)[other].ExperimentalOPStackAPI)
	require.Same(t, replica, nodes(config.Solo)[member])
}

func TestSoloOnTheDataOfASet(t *testing.T) {
	cfg := &config.SharedSequencer{Rotation: config.Solo, DataDir: t.TempDir()}
	led, err := openLedger(t.Context(), filepath.Join(cfg.DataDir, "ledger"), log.NewLogger(log.DiscardHandler()))
	require.NoError(t, err)
	defer led.Close()
	sh := &records{env: &env{cfg: cfg}, ledger: led}
	store := func(votes []byte) {
		slot, parent, _ := led.Last()
		require.NoError(t, led.Append(t.Context(), &ledger.Record{Agreement: votes, Subblocks: []*sequence.Subblock{{
			Slot: slot + 1, Parent: parent, Openings: []sequence.Opening{{Chain: 901}}, Results: []sequence.Result{{Chain: 901}},
			Seals: []sequence.Seal{{Chain: 901, BlockHash: common.Hash{1}, Number: 1}},
		}}}))
	}
	require.NoError(t, sh.checkSolo())
	require.NoError(t, os.MkdirAll(filepath.Join(config.ConsensusDir(cfg.DataDir), "data", "blockstore.db"), 0o700))
	require.ErrorContains(t, sh.checkSolo(), "leave-set", "without a ledger")
	store([]byte("votes"))
	require.ErrorContains(t, sh.checkSolo(), "leave-set")
	cfg.LeaveSet = true
	require.NoError(t, sh.checkSolo())
	store(nil)
	cfg.LeaveSet = false
	require.NoError(t, sh.checkSolo(), "it has left, perhaps under a version without the flag")
}
