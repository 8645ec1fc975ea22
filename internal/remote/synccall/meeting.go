package synccall

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// CheckMeeting refuses a transaction's call of a chain that no slot has together with its other chains. A read needs no slot.
func (d *Discovery) CheckMeeting(called uint64, cadences cadence.Chains) error {
	if d.reading {
		return nil
	}
	var chains []sequence.ChainID
	for _, place := range d.Plan.Places {
		chains = append(chains, sequence.ChainID(place.Chain))
	}
	return cadences.Check(append(chains, sequence.ChainID(called))...)
}
