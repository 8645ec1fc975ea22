package executor

import (
	"fmt"
	"sync"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/backoff"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// View is how far this operator trusts an external chain: one of the dependency set that somebody else sequences.
// With the zero View it executes none of that chain's messages for now.
type View struct {
	// Reached is the newest block at the operator's safety level. It votes for messages up to there.
	Reached eth.BlockID
	// Settled is the number of the newest block that other operators have had time to reach. It leads with
	// messages up to there.
	Settled uint64
}

// A leader whose external messages were not agreed on leaves them out for between these many seconds.
const (
	shortestPause = 4
	longestPause  = 1024
)

// external is what an Executor knows of external chains.
type external struct {
	chains map[sequence.ChainID]bool // does not change

	mu      sync.RWMutex
	allowed bool
	views   map[sequence.ChainID]View
	pause   backoff.Pause[sequence.Slot]
}

// AllowExternal says whether the protocol version has messages of external chains. It changes only between slots.
func (x *Executor) AllowExternal(on bool) {
	x.external.mu.Lock()
	defer x.external.mu.Unlock()
	x.external.allowed = on
}

// SetView replaces the view of an external chain.
func (x *Executor) SetView(chain sequence.ChainID, v View) {
	x.external.mu.Lock()
	defer x.external.mu.Unlock()
	x.external.views[chain] = v
}

// ExternalLost notes that this operator has proposed external messages in the slot, in vain. The others may have a
// stricter level or another view, so it leads without them for a time that doubles with each loss. That time is
// counted in slots: while the set stands still, no pause ends.
func (s *Slot) ExternalLost() {
	e := &s.x.external
	e.mu.Lock()
	defer e.mu.Unlock()
	e.pause.Fail(s.slot, shortestPause, longestPause)
}

// ExternalAgreed notes that external messages which this operator has proposed were agreed on.
func (s *Slot) ExternalAgreed() {
	e := &s.x.external
	e.mu.Lock()
	defer e.mu.Unlock()
	e.pause.Ease()
}

// has says whether a message claims to be of an external chain.
func (e *external) has(m *messages.ExecutingMessage) bool {
	id, fits := m.ChainID.Uint64()
	return fits && e.chains[sequence.ChainID(id)]
}

// checkExternal checks a linked message of an external chain, for a block at time t.
func (x *Executor) checkExternal(initiating sequence.ChainID, t uint64, m *messages.ExecutingMessage) *refusal {
	x.external.mu.RLock()
	allowed, view := x.external.allowed, x.external.views[initiating]
	x.external.mu.RUnlock()
	c := x.chains[initiating]
	switch {
	case !allowed:
		return refuse(RuleDependencySet, "initiating chain %s is not sequenced here, and protocol version 1 executes no messages of such chains", initiating)
	case m.Timestamp < c.GenesisTime || m.BlockNum != c.Genesis.Number+(m.Timestamp-c.GenesisTime)/c.BlockTime:
		return refuse(RuleExists, "block %d is not at %d", m.BlockNum, m.Timestamp) // or it could wait for ever
	case m.Timestamp == t:
		return refuse(RuleOrder, "chain %s has no place in the order of this slot: execute its message in a later one", initiating)
	case view == View{}:
		return noHistory(initiating)
	case m.BlockNum > view.Reached.Number:
		return notYet("chain %s has reached this operator's safety level only up to block %d", initiating, view.Reached.Number)
	}
	return x.lookup(initiating, view.Reached, m)
}

// withholds says why this operator does not lead a slot with a message that it would vote for.
func (e *external) withholds(slot sequence.Slot, m *messages.ExecutingMessage) *refusal {
	if !e.has(m) {
		return nil
	}
	id, _ := m.ChainID.Uint64()
	e.mu.RLock()
	defer e.mu.RUnlock()
	switch {
	case e.pause.Holds(slot):
		return notYet("the other operators have refused external messages, and this one proposes none before slot %d", e.pause.Until())
	case m.BlockNum > e.views[sequence.ChainID(id)].Settled:
		return notYet("the other operators may not have block %d at their safety level yet", m.BlockNum)
	}
	return nil
}

func notYet(format string, args ...any) *refusal {
	no := refuse(RuleHistory, format, args...)
	no.cause = fmt.Errorf("%w: %w", ErrHistoryIncomplete, interop.ErrFuture)
	return no
}

// External returns how many messages of external chains the slot executes so far.
func (s *Slot) External() (n int) {
	if len(s.x.external.chains) == 0 {
		return 0
	}
	for _, b := range s.open {
		for i := range b.logs {
			if m := b.logs[i].Executes; m != nil && s.x.external.has(m) {
				n++
			}
		}
	}
	return n
}

// Repeatable is a Slot for attempts whose outcome every operator must reproduce. Operators see external chains
// differently, so Apply refuses their messages, in the same way as an operator that does not follow them.
type Repeatable struct{ *Slot }

// Apply is Slot.Apply, without messages of external chains.
func (r Repeatable) Apply(chain sequence.ChainID, txs []Tx) error {
	for i := range txs {
		tx := &txs[i]
		tx.decode()
		for n := range tx.logs {
			if m := tx.logs[n].Executes; m != nil && r.x.external.has(m) {
				no := refuse(RuleDependencySet, "initiating chain %s is not sequenced here: send the bundle unencrypted", m.ChainID)
				return no.at(chain, r.slot, tx.Hash, uint32(tx.Logs[n].Index), m)
			}
		}
	}
	return r.Slot.Apply(chain, txs)
}
