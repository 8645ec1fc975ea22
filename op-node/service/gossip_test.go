package service

import (
	"context"
	"errors"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/p2p"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	opsigner "github.com/ethereum-optimism/optimism/op-service/signer"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// unsafeSigner is an L1 on which all chains have this unsafeBlockSigner, or that does not answer.
type unsafeSigner struct {
	address common.Address
	err     error
}

func (u unsafeSigner) StorageAt(context.Context, common.Address, common.Hash, *big.Int) ([]byte, error) {
	return common.LeftPadBytes(u.address[:], 32), u.err
}

// A key that L1 does not name is reported until L1 names it, and logged once.
func TestGossipWatch(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	var out strings.Builder
	cfg := &config.Config{SharedSequencer: config.SharedSequencer{Chains: []sequence.ChainID{901, 902}, Rotation: config.CometBFT}}
	cfg.Nodes = map[eth.ChainID]*opnodeconfig.Config{
		eth.ChainIDFromUInt64(902): {P2P: &p2p.Config{}, Rollup: rollup.Config{L2ChainID: big.NewInt(902)}}, // left to its followers
		eth.ChainIDFromUInt64(901): {
			P2P: &p2p.Config{}, P2PSigner: &p2p.PreparedSigner{Signer: opsigner.NewLocalSigner(key)},
			Rollup: rollup.Config{L2ChainID: big.NewInt(901)},
		},
	}
	g := newGossipWatch(cfg, log.NewLogger(log.LogfmtHandler(&out)))
	require.Empty(t, g.of(901), "nothing is known yet")
	for range 2 {
		require.False(t, g.compare(t.Context(), unsafeSigner{address: common.Address{7}}))
	}
	require.Contains(t, g.of(901), "chain 901: its gossiped blocks are signed by")
	require.Equal(t, 1, strings.Count(out.String(), "Gossip fails"))
	require.False(t, g.compare(t.Context(), unsafeSigner{err: errors.New("L1 is gone")}))
	require.NotEmpty(t, g.of(901), "the last answer of L1 counts")
	require.True(t, g.compare(t.Context(), unsafeSigner{address: crypto.PubkeyToAddress(key.PublicKey)}))
	require.Empty(t, g.of(901))
	require.Contains(t, out.String(), "take gossiped blocks again")

	cfg.SharedSequencer.Agreement.Follower = true
	cfg.Nodes[eth.ChainIDFromUInt64(901)].P2P = &p2p.Config{DisableP2P: true}
	require.False(t, g.compare(t.Context(), unsafeSigner{address: common.Address{7}}), "a follower also throttles with its key")
	require.Empty(t, g.of(902))
}
