package rpc

import (
	"encoding/json"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
)

// Frame is [client.Frame].
type Frame = client.Frame

// addTraces gives a simulation's items the calls that the engines have recorded.
func addTraces(s *Simulation, r *bundlepool.BundleResult) error {
	for i, it := range r.Items {
		if len(it.Trace) == 0 {
			continue
		}
		s.Items[i].Trace = new(Frame)
		if err := json.Unmarshal(it.Trace, s.Items[i].Trace); err != nil {
			return fmt.Errorf("the engine of chain %s gave a trace that cannot be read: %w", it.Chain, err)
		}
		explainReverts(s.Items[i].Trace)
	}
	return nil
}

func explainReverts(f *Frame) {
	if f.Error != "" && len(f.Output) > 0 {
		f.RevertReason = bundlepool.RevertReason(f.Output)
	}
	for i := range f.Calls {
		explainReverts(&f.Calls[i])
	}
}
