package slots

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// holdingEther checks this operator's own attempt at a decrypted bundle. Held ether has the bundle declined, which is the one
// verdict that nobody repeats. So this policy, unlike the others, can go by what the bundle does.
type holdingEther struct{ executor.Repeatable }

func (h holdingEther) Apply(chain sequence.ChainID, txs []executor.Tx) error {
	if err := h.CheckEther(chain, txs); err != nil {
		return err
	}
	return h.Repeatable.Apply(chain, txs)
}
