package preflight

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

func TestOpSignerThatWouldSignNothing(t *testing.T) {
	secret, err := crypto.GenerateKey()
	require.NoError(t, err)
	signer := signertest.OpSigner(t, secret)
	for _, name := range []string{"relayer key", "prover key", "gossip key of chain 10"} {
		for _, address := range []common.Address{crypto.PubkeyToAddress(secret.PublicKey), {1}} {
			reference := signer.Reference
			reference.Address, reference.Timeout = address.Hex(), "10s"
			key, err := reference.Key()
			require.NoError(t, err)
			cfg := &config.Config{Nodes: map[eth.ChainID]*opnodeconfig.Config{eth.ChainIDFromUInt64(10): {Rollup: rollup.Config{L1ChainID: common.Big1}}}}
			switch name {
			case "relayer key":
				cfg.SharedSequencer.RemoteRelayer = key
			case "prover key":
				cfg.SharedSequencer.Agreement.RemoteProver = key
			}
			if err := try(cfg, name, key); address == (common.Address{1}) {
				require.ErrorContains(t, err, "no trial signature", name)
			} else {
				require.NoError(t, err, name)
			}
		}
	}
}
