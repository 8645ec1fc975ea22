package executor

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SetLaterOnly says whether blocks that this operator leads execute only messages of earlier timestamps. The
// specification allows the same timestamp, but upstream's op-interop-filter enters failsafe on it. As with
// SetFailsafe, blocks of other leaders may have such messages.
func (x *Executor) SetLaterOnly(on bool) { x.laterOnly.Store(on) }

// LaterOnly is the executor's setting of that name.
func (s *Slot) LaterOnly() bool { return s.x.laterOnly.Load() }

// Leading is a Slot as a leader fills it: Apply also follows this operator's own policy.
type Leading struct{ *Slot }

// Postponed is the error of Leading.Apply for messages that this operator cannot include yet, by RuleHistory or RuleLockbox.
// It names all such transactions at once, so that a fill can go on without them, however many the pool has.
type Postponed struct {
	First *MessageError
	Txs   []common.Hash
}

func (p *Postponed) Error() string { return p.First.Error() }
func (p *Postponed) Unwrap() error { return p.First }

// maxPostponed is how many postponed transactions are remembered. Others are found again by each fill.
const maxPostponed = 4096

// postponed is the message for which a transaction on a chain waits.
type postponed struct {
	chain   sequence.ChainID
	message messages.ExecutingMessage
	rule    Rule
}

// Apply is Slot.Apply. With SetLaterOnly, it refuses a message of the slot's timestamp by RuleOrder: the
// message is valid in a later slot. It also follows SetAtRisk, Replaced and SetEtherHold. Its error may be a *Postponed.
func (l Leading) Apply(chain sequence.ChainID, txs []Tx) error {
	var later *Postponed
	for i := range txs {
		tx := &txs[i]
		if len(tx.AccessList) == 0 { // Slot.Apply refuses whatever it executes
			continue
		}
		l.prepare(chain, tx)
		bad := l.objection(chain, tx)
		if bad == nil {
			continue
		}
		if bad.Rule != RuleHistory && bad.Rule != RuleLockbox {
			return bad
		}
		if later == nil {
			later = &Postponed{First: bad}
		}
		later.Txs = append(later.Txs, tx.Hash)
		l.x.postponed.Add(tx.Hash, postponed{chain, bad.Message, bad.Rule})
	}
	if later != nil {
		return later
	}
	return l.Slot.Apply(chain, txs)
}

// objection finds the first message of a prepared transaction that has to wait.
func (l Leading) objection(chain sequence.ChainID, tx *Tx) *MessageError {
	for n := range tx.logs {
		m := tx.logs[n].Executes
		if m == nil {
			continue
		}
		no, risk := tx.refused[n], l.x.checkRisk(chain, m)
		switch {
		case l.LaterOnly() && m.Timestamp == uint64(l.slot):
			no = refuse(RuleOrder, "this operator executes no message in the slot that sends it: execute it in a later one")
		case risk != nil:
			no = risk
		case no == nil:
			no = l.x.external.withholds(l.slot, m)
		case no.rule != RuleHistory:
			continue // Slot.Apply refuses it
		}
		if no != nil {
			return no.at(chain, l.slot, tx.Hash, uint32(tx.Logs[n].Index), m)
		}
	}
	if len(tx.refused) > 0 { // Slot.Apply refuses it for good, so it must not wait
		return nil
	}
	return l.heldEther(chain, tx)
}

// Waiting returns the transactions that Apply has postponed, and would postpone again. A fill need not run them.
func (l Leading) Waiting() (txs []common.Hash) {
	for _, hash := range l.x.postponed.Keys() {
		if p, ok := l.x.postponed.Peek(hash); ok && l.waits(&p) {
			txs = append(txs, hash)
		} else {
			l.x.postponed.Remove(hash)
		}
	}
	return txs
}

func (l Leading) waits(p *postponed) bool {
	if p.rule == RuleLockbox {
		return l.EtherHold(p.chain) != nil
	}
	initiating, no := l.x.link(p.chain, uint64(l.slot), &p.message)
	if no == nil {
		no = l.find(initiating, &p.message)
	}
	if no == nil {
		no = l.x.external.withholds(l.slot, &p.message)
	}
	return no != nil && no.rule == RuleHistory
}
