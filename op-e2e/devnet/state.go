package devnet

import (
	"encoding/json"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/statefile"
)

// addState puts Config.State into a new genesis.
func (d *Devnet) addState() {
	for id, accounts := range d.cfg.State {
		l2 := d.genesis.L2[id]
		if ignored := statefile.Merge(l2.Alloc, accounts, predeploys.WETHAddr, predeploys.Permit2Addr, d.genesis.TestToken, d.genesis.TestTokenV2); len(ignored) > 0 {
			d.log.Warn("The devnet keeps its own contracts instead of the state file's", "chain", id, "addresses", ignored)
		}
		d.genesis.Rollup[id].Genesis.L2.Hash = l2.ToBlock().Hash()
	}
}

// stateHash commits to State. It is zero without one.
func (c *Config) stateHash() (common.Hash, error) {
	if len(c.State) == 0 {
		return common.Hash{}, nil
	}
	data, err := json.Marshal(c.State)
	return crypto.Keccak256Hash(data), err
}
