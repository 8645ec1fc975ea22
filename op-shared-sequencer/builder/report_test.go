package builder

import (
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// refusingPool takes no leader's result, as when that names a relay which an earlier block has too.
type refusingPool struct {
	Outcomes
	steps []*sequence.Subblock
}

func (*refusingPool) Done(common.Hash, bundlepool.Outcome) error { return bundlepool.ErrBadOutcome }

func (p *refusingPool) Agreed(subblocks []*sequence.Subblock, _ map[common.Hash]bundlepool.Ran) []common.Hash {
	p.steps = subblocks
	return nil
}

func TestPoolLearnsARefusedExecutionFromTheSteps(t *testing.T) {
	sub, pool := &sequence.Subblock{Slot: 7}, new(refusingPool)
	a := Agreed{
		Subblock: sub, Slot: []*sequence.Subblock{sub}, Bundles: pool, Log: testflags.Log(t),
		Ran:   func() map[common.Hash]bundlepool.Ran { return nil },
		Order: &Order{Bundles: []Tried{{Outcome: &bundlepool.Outcome{Kind: bundlepool.Execute}}}},
	}
	require.Equal(t, 1, a.Report().Executed)
	require.Equal(t, a.Slot, pool.steps)
}
