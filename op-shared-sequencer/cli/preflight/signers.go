package preflight

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// signers asks the remote signers. That of the consensus key dials op-node, so only status can tell about it.
func (c *checker) signers(cfg *config.Config) {
	all := cfg.RemoteKeys()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := try(cfg, name, all[name]); err != nil {
			c.add(Finding{Starts: true}, "the %s: %s", name, err)
		} else {
			c.fine("the %s: %s has it", name, all[name])
		}
	}
}

// try has a key sign something of its kind that can never be valid. op-signer is healthy for any client of its authority,
// also for one that it would sign nothing for.
func try(cfg *config.Config, name string, key *remotekey.Key) error {
	if err := key.Check(); err != nil || remotekey.CheckOperator(key) == nil { // Web3Signer has listed the key
		return err
	}
	for _, id := range slices.SortedFunc(maps.Keys(cfg.Nodes), eth.ChainID.Cmp) {
		var err error
		tx := &types.DynamicFeeTx{ChainID: id.ToBig(), Nonce: math.MaxUint64, Gas: 1, GasFeeCap: common.Big1, To: &predeploys.L2toL2CrossDomainMessengerAddr}
		switch {
		case strings.HasSuffix(name, " of chain "+id.String()):
			_, err = key.Sign(remotekey.BlockMessage(id, common.Hash{1}))
		case key == cfg.SharedSequencer.Agreement.RemoteProver:
			tx.ChainID = cfg.Nodes[id].Rollup.L1ChainID
			fallthrough
		case key == cfg.SharedSequencer.RemoteRelayer:
			_, err = key.SignTx(types.NewTx(tx))
		}
		if err != nil {
			return fmt.Errorf("its signer answers, but gives no trial signature: %w: check op-signer's entry for the name in this client certificate", err)
		}
	}
	return nil
}
