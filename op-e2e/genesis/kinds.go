package genesis

import (
	"fmt"

	opgenesis "github.com/ethereum-optimism/optimism/op-chain-ops/genesis"
	opforks "github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-deployer/pkg/deployer/state"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
)

// daWindow is for how many L1 blocks a commitment can be challenged, and a challenge resolved. Finality waits for them.
// Real chains have 3,600.
const daWindow = 16

func (c *Config) kindOf(id uint64) chainkind.Kind {
	for _, chain := range c.Chains {
		if chain.ID == id {
			return chain.Kind
		}
	}
	return chainkind.Kind{}
}

// checkKinds refuses what upstream's contracts and scripts cannot make.
func (c *Config) checkKinds() error {
	var challenged []uint64
	for _, chain := range c.Chains {
		if chain.Kind.AltDA == chainkind.Keccak {
			challenged = append(challenged, chain.ID)
		}
		switch set := c.setOf(chain.ID); {
		case !chain.Kind.GasToken:
		case len(set.Chains) > 1:
			return fmt.Errorf("genesis: chain %d has a custom gas token, and cannot share a lockbox with others: expected it alone, not in the dependency set %s", chain.ID, set)
		case firstUpgrade(c, set) != opforks.None:
			return fmt.Errorf("genesis: chain %d has a custom gas token, for which upstream has no contracts from before an upgrade: expected Karst and Lagoon from the start", chain.ID)
		}
	}
	if len(challenged) > 1 {
		return fmt.Errorf("genesis: chains %v have Keccak commitments, and op-deployer would put their challenge contracts at one address: expected at most one such chain", challenged)
	}
	return nil
}

// setKind makes a standard rollup one of a kind.
func setKind(chain *state.ChainIntent, kind chainkind.Kind) {
	if kind.GasToken {
		chain.CustomGasToken = state.CustomGasToken{Name: "Devnet Gas", Symbol: "GAS"}
	}
	if kind.AltDA != "" {
		chain.DangerousAltDAConfig = opgenesis.AltDADeployConfig{
			UseAltDA: true, DACommitmentType: kind.AltDA, DAChallengeWindow: daWindow, DAResolveWindow: daWindow, DABondSize: params.GWei,
		}
	}
}
