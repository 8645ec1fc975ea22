package synccall

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/depsets"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// CheckDestinations marks a transaction's answer as dropped, if it has sent a message to another dependency set.
func (d *Discovery) CheckDestinations(a *Answer, sets depsets.Sets) {
	for place, run := range d.Runs {
		if run == nil {
			continue
		}
		from := sequence.ChainID(d.Plan.Places[place].Chain)
		for _, l := range run.Logs {
			if to, sent := relay.Destination(l); sent && sets.Apart(from, to) {
				a.Dropped = true
				a.Reason = fmt.Sprintf("what it sends would never arrive, as %v", sets.Check(from, to))
				return
			}
		}
	}
}
