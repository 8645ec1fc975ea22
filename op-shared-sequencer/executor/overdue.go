package executor

import (
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// AtRisk says why a block may be lost, nil if it is not in danger.
type AtRisk func(chain sequence.ChainID, block uint64) error

// SetAtRisk has CheckAccessList and Leading refuse messages of such blocks, by RuleOverdue. As with SetFailsafe, blocks of
// other leaders may execute them.
func (x *Executor) SetAtRisk(f AtRisk) { x.atRisk.Store(&f) }

// checkRisk refuses a message whose loss would invalidate a block of another chain.
func (x *Executor) checkRisk(executing sequence.ChainID, m *messages.ExecutingMessage) *refusal {
	id, ok := m.ChainID.Uint64()
	source := sequence.ChainID(id)
	if !ok || source == executing {
		return nil
	}
	if atRisk := x.atRisk.Load(); atRisk != nil {
		if err := (*atRisk)(source, m.BlockNum); err != nil {
			return refuse(RuleOverdue, "%v", err)
		}
	}
	return x.dependencies.check(source, m.BlockNum)
}
