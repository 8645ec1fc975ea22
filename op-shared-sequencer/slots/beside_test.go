package slots

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

type carriedIntents struct {
	Bundles
	slots *[]sequence.Slot
}

func (c carriedIntents) Carried(slot sequence.Slot, _ map[common.Hash]bundlepool.ItemResult) {
	*c.slots = append(*c.slots, slot)
}

// Anybody can send an intent of one chain as a plain transaction, also while that chain is set aside.
func TestPoolHearsOfIntentsOnAChainThatIsSetAside(t *testing.T) {
	var heard []sequence.Slot
	env := &Env{Builder: builder.New(builder.Config{}), Refunds: new(refund.Leading), Bundles: carriedIntents{slots: &heard}}
	env.Beside().announcing().bundles.Carried(7, nil)
	require.Equal(t, []sequence.Slot{7}, heard)
}
