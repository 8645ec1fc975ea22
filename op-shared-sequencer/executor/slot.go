package executor

import (
	"fmt"
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Slot has the logs of a slot under construction, in their global order. Only one goroutine may use it
// at a time, except for Prepare.
type Slot struct {
	x    *Executor
	slot sequence.Slot
	open map[sequence.ChainID]*openBlock
	// heads has the newest block of each chain that the slot sees in the history.
	heads map[sequence.ChainID]eth.BlockID
	// journal has an entry for each Apply or Adopt that added logs.
	journal []applied
	applies uint64 // entries ever made: the newest one's ID
}

// openBlock is the block of a chain in the slot.
type openBlock struct {
	parent eth.BlockID
	number uint64
	logs   []Log // by their index in the block
}

// applied is an entry of the journal: what to undo.
type applied struct {
	id    uint64
	block *openBlock
	logs  int // how many the block had before
}

// Prepare checks the messages that transactions on one chain execute by everything but the order of the
// slot. Apply then has to check only the messages of the slot itself. Prepare does most of the work. It
// may be called for several lists of transactions at once and in any order, but not during calls of
// other methods.
func (s *Slot) Prepare(chain sequence.ChainID, txs []Tx) {
	for i := range txs {
		s.prepare(chain, &txs[i])
	}
}

func (s *Slot) prepare(chain sequence.ChainID, t *Tx) {
	t.decode()
	if here := (place{s, chain}); t.prepared != here {
		t.prepared, t.refused = here, nil
		for i := range t.logs {
			m := t.logs[i].Executes
			if m == nil {
				continue
			}
			if no := s.checkBeforeSlot(chain, m, t); no != nil {
				if t.refused == nil {
					t.refused = make(map[int]*refusal)
				}
				t.refused[i] = no
			}
		}
	}
}

// Number returns the slot's number.
func (s *Slot) Number() sequence.Slot { return s.slot }

// blockOf returns the chain's block. The error is ErrMisuse if it has none.
func (s *Slot) blockOf(chain sequence.ChainID) (*openBlock, error) {
	if b := s.open[chain]; b != nil {
		return b, nil
	}
	return nil, fmt.Errorf("%w: chain %s has no block in slot %d", ErrMisuse, chain, s.slot)
}

// record makes an entry in the journal if the block has more logs than before.
func (s *Slot) record(b *openBlock, before int) {
	if len(b.logs) > before {
		s.applies++
		s.journal = append(s.journal, applied{id: s.applies, block: b, logs: before})
	}
}

// Apply adds the next transactions of the global order, all on one chain. Every log of the chain's block
// has to be added, also those of deposits and of plain transactions. Apply checks every executing
// message against the logs before it. A transaction may execute a message that it has initiated itself,
// in a later log. After an error nothing of the call is added. A *MessageError says which message was
// refused and by which rule, and ErrMisuse that the logs are not the next ones of the block.
func (s *Slot) Apply(chain sequence.ChainID, txs []Tx) error {
	b, err := s.blockOf(chain)
	if err != nil {
		return err
	}
	before, more := len(b.logs), 0
	for i := range txs {
		more += len(txs[i].Logs)
	}
	b.logs = slices.Grow(b.logs, more)
	for i := range txs {
		if err := s.apply(chain, b, &txs[i]); err != nil {
			b.truncate(before)
			return err
		}
	}
	s.record(b, before)
	return nil
}

func (s *Slot) apply(chain sequence.ChainID, b *openBlock, tx *Tx) error {
	s.prepare(chain, tx)
	for i := range tx.Logs {
		if err := s.applyLog(chain, b, tx, i); err != nil {
			return err
		}
	}
	return nil
}

// applyLog adds a log of a prepared transaction.
func (s *Slot) applyLog(chain sequence.ChainID, b *openBlock, tx *Tx, i int) error {
	l, index := tx.Logs[i], len(b.logs)
	if uint64(l.Index) != uint64(index) || index > math.MaxUint32 {
		return fmt.Errorf("%w: chain %s slot %d tx %s: log has index %d, the block has %d logs so far", ErrMisuse, chain, s.slot, tx.Hash, l.Index, index)
	}
	if err := tx.bad[i]; err != nil {
		// The CrossL2Inbox cannot emit such a log, and upstream ignores it. It could not have been
		// declared.
		return refuse(RuleDeclared, "%v", err).at(chain, s.slot, tx.Hash, uint32(index), nil)
	}
	if m := tx.logs[i].Executes; m != nil {
		no := tx.refused[i]
		if initiating := s.openBlockOf(m); no == nil && initiating != nil {
			no = initiating.check(uint64(s.slot), &tx.logs[i])
		}
		if no != nil {
			return no.at(chain, s.slot, tx.Hash, uint32(index), m)
		}
	}
	b.logs = append(b.logs, tx.logs[i])
	return nil
}

// Adopt adds transactions that the operators have agreed on, without checking their messages. So an
// operator can follow that could not check them at the time. Adopt skips logs that are there already, by
// their index.
func (s *Slot) Adopt(chain sequence.ChainID, txs []Tx) error {
	b, err := s.blockOf(chain)
	if err != nil {
		return err
	}
	before := len(b.logs)
	for i := range txs {
		txs[i].decode()
		for n, l := range txs[i].Logs {
			if uint64(l.Index) > uint64(len(b.logs)) {
				b.truncate(before)
				return fmt.Errorf("%w: chain %s slot %d tx %s: log has index %d, the block has %d logs so far", ErrMisuse, chain, s.slot, txs[i].Hash, l.Index, len(b.logs))
			}
			if int(l.Index) == len(b.logs) {
				b.logs = append(b.logs, txs[i].logs[n])
			}
		}
	}
	s.record(b, before)
	return nil
}

// checkBeforeSlot checks a message by everything that was known before the slot.
func (s *Slot) checkBeforeSlot(executing sequence.ChainID, m *messages.ExecutingMessage, tx *Tx) *refusal {
	initiating, no := s.x.link(executing, uint64(s.slot), m)
	if no != nil {
		return no
	}
	if no := tx.declares(m); no != nil {
		return no
	}
	return s.find(initiating, m)
}

// find looks for a linked message in the blocks before the slot.
func (s *Slot) find(initiating sequence.ChainID, m *messages.ExecutingMessage) *refusal {
	if s.x.external.chains[initiating] {
		return s.x.checkExternal(initiating, uint64(s.slot), m)
	}
	if s.openBlockOf(m) != nil {
		return nil // openBlock.check finds it among the logs of the slot so far
	}
	head, ok := s.heads[initiating]
	if !ok {
		return noHistory(initiating)
	}
	return s.x.lookup(initiating, head, m)
}

// openBlockOf returns the block of the slot in which a message claims to be initiated, nil if it is of
// another slot. link has checked the message's chain.
func (s *Slot) openBlockOf(m *messages.ExecutingMessage) *openBlock {
	if m.Timestamp != uint64(s.slot) {
		return nil
	}
	id, _ := m.ChainID.Uint64()
	return s.open[sequence.ChainID(id)]
}

// check checks a message that claims to be initiated in this block. Its checksum covers its place and
// the hash of the log. The place is compared, so the hashes of the logs can be compared directly. That
// is faster than to compute a checksum, while others wait.
func (b *openBlock) check(t uint64, l *Log) *refusal {
	m := l.Executes
	if m.BlockNum != b.number {
		return refuse(RuleExists, "block at %d is %d, not %d", t, b.number, m.BlockNum)
	}
	if uint64(m.LogIdx) >= uint64(len(b.logs)) {
		return refuse(RuleOrder, "block %d has %d logs so far", b.number, len(b.logs))
	}
	if have := b.logs[m.LogIdx].Hash(); have != l.names {
		return refuse(RuleExists, "log hash is %s, not %s", have, l.names)
	}
	return nil
}

func (b *openBlock) truncate(n int) {
	clear(b.logs[n:])
	b.logs = b.logs[:n]
}

// Mark is a place in a slot's global order. Rollback goes back to it.
type Mark struct {
	slot    *Slot
	entries int
	last    uint64
}

// Mark returns the place after everything that was added so far, on all chains.
func (s *Slot) Mark() Mark {
	m := Mark{slot: s, entries: len(s.journal)}
	if m.entries > 0 {
		m.last = s.journal[m.entries-1].id
	}
	return m
}

// Rollback removes what was added after the mark, on all chains. The mark and earlier ones can be used
// again. A rollback to a later mark is ErrMisuse.
func (s *Slot) Rollback(m Mark) error {
	if !s.hasMark(m) {
		return fmt.Errorf("%w: slot %d: rollback to a mark that is not valid any more", ErrMisuse, s.slot)
	}
	for i := len(s.journal) - 1; i >= m.entries; i-- {
		s.journal[i].block.truncate(s.journal[i].logs)
	}
	clear(s.journal[m.entries:])
	s.journal = s.journal[:m.entries]
	return nil
}

// hasMark says whether a mark is of this slot, and no rollback has removed what came before it.
func (s *Slot) hasMark(m Mark) bool {
	if m.slot != s || m.entries > len(s.journal) {
		return false
	}
	return m.entries == 0 || s.journal[m.entries-1].id == m.last
}

// Logs returns how many logs the chain's block has so far, and how many of them execute messages.
func (s *Slot) Logs(chain sequence.ChainID) (logs, executing int) {
	b := s.open[chain]
	if b == nil {
		return 0, 0
	}
	for i := range b.logs {
		if b.logs[i].Executes != nil {
			executing++
		}
	}
	return len(b.logs), executing
}

// HasLogOf says whether a contract has emitted a log in the chain's block so far.
func (s *Slot) HasLogOf(chain sequence.ChainID, contract common.Address) bool {
	b := s.open[chain]
	return b != nil && slices.ContainsFunc(b.logs, func(l Log) bool { return l.log.Address == contract })
}
