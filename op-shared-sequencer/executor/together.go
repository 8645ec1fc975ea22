package executor

import (
	"errors"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Part is one of several transactions that execute each other's messages. Those of one chain are in their order.
type Part struct {
	Chain sequence.ChainID
	Tx    Tx
}

// ApplyTogether is Apply for transactions that have one place in the global order. It merges their logs so that each
// message comes before its execution, and fails with RuleOrder if there is no such order. So the slot has no cycle.
func (s *Slot) ApplyTogether(parts []Part) (err error) {
	blocks, before := make([]*openBlock, len(parts)), make([]int, len(parts))
	for i := range parts {
		if blocks[i], err = s.blockOf(parts[i].Chain); err != nil {
			return err
		}
		before[i] = len(blocks[i].logs)
		s.prepare(parts[i].Chain, &parts[i].Tx)
	}
	err = s.merge(parts, blocks)
	for i, b := range blocks {
		if err != nil {
			b.truncate(before[i])
		}
		s.record(b, before[i])
	}
	return err
}

// merge takes logs from each part in turn, until that part has to wait for another.
func (s *Slot) merge(parts []Part, blocks []*openBlock) error {
	next := make([]int, len(parts))
	for {
		var waits error
		moved := false
		var waiting []*openBlock
		for i := range parts {
			if slices.Contains(waiting, blocks[i]) {
				continue
			}
			for p := &parts[i]; next[i] < len(p.Tx.Logs); next[i]++ {
				err := s.applyLog(p.Chain, blocks[i], &p.Tx, next[i])
				if errors.Is(err, RuleOrder) {
					waits, waiting = err, append(waiting, blocks[i])
					break
				}
				if err != nil {
					return err
				}
				moved = true
			}
		}
		if waits == nil || !moved {
			return waits
		}
	}
}

// ApplyTogether is that of Slot, with the policy of Apply.
func (l Leading) ApplyTogether(parts []Part) error {
	for i := range parts {
		p := &parts[i]
		l.prepare(p.Chain, &p.Tx)
		if bad := l.objection(p.Chain, &p.Tx); bad != nil {
			return bad
		}
	}
	return l.Slot.ApplyTogether(parts)
}
