package executor

import "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"

// SetLaterOnly says whether blocks that this operator leads execute only messages of earlier timestamps. The
// specification allows the same timestamp, but upstream's op-interop-filter enters failsafe on it. As with
// SetFailsafe, blocks of other leaders may have such messages.
func (x *Executor) SetLaterOnly(on bool) { x.laterOnly.Store(on) }

// LaterOnly is the executor's setting of that name.
func (s *Slot) LaterOnly() bool { return s.x.laterOnly.Load() }

// Leading is a Slot as a leader fills it: Apply also follows this operator's own policy.
type Leading struct{ *Slot }

// Apply is Slot.Apply. With SetLaterOnly, it refuses a message of the slot's timestamp by RuleOrder: the
// message is valid in a later slot. It also follows SetAtRisk.
func (l Leading) Apply(chain sequence.ChainID, txs []Tx) error {
	for i := range txs {
		tx := &txs[i]
		if len(tx.AccessList) == 0 { // Slot.Apply refuses whatever it executes
			continue
		}
		tx.decode()
		for n := range tx.logs {
			m := tx.logs[n].Executes
			if m == nil {
				continue
			}
			no := l.x.checkRisk(chain, m)
			if l.LaterOnly() && m.Timestamp == uint64(l.slot) {
				no = refuse(RuleOrder, "this operator executes no message in the slot that sends it: execute it in a later one")
			}
			if no != nil {
				return no.at(chain, l.slot, tx.Hash, uint32(tx.Logs[n].Index), m)
			}
		}
	}
	return l.Slot.Apply(chain, txs)
}
