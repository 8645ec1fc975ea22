package executor

import "github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"

// Cadences returns the timestamps of the sequenced chains. The caller must not change them.
func (x *Executor) Cadences() cadence.Chains { return x.cadences }

// Cadences returns the executor's.
func (s *Slot) Cadences() cadence.Chains { return s.x.cadences }
