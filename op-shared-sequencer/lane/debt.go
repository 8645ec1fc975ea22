package lane

import (
	"cmp"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// debtOfWait subblocks without a wait make up for one with. So holds take a third of the subblocks at most, which is more than
	// dishonest leaders have.
	debtOfWait = 2
	// debtOfExpiry is owed besides for each subblock of a hold that fails, or expires in so few turns that dishonest leaders may be the cause.
	// If that paused the lane, one of them could close it on all chains.
	debtOfExpiry = 30
)

// Debt is what holds owe the other transactions of one chain. Only its own subblocks repay that.
type Debt struct {
	Chain     sequence.ChainID
	Subblocks uint64
	Held      uint64 // its last subblocks in a row
}

func (s *State) debtOf(chain sequence.ChainID) (int, bool) {
	return slices.BinarySearchFunc(s.Debts, chain, func(d Debt, chain sequence.ChainID) int { return cmp.Compare(d.Chain, chain) })
}

// debtOn returns the highest debt on an envelope's chains.
func (s *State) debtOn(e *envelope.Envelope) uint64 {
	most := s.Debt
	for _, chain := range e.Chains {
		if i, owed := s.debtOf(sequence.ChainID(chain)); owed {
			most = max(most, s.Debts[i].Subblocks)
		}
	}
	return most
}

// owe notes which of the subblock's chains are held.
func (st *Step) owe(held map[uint64]bool) {
	byChain := st.sub.Protocol() >= protocol.V4
	if !byChain && slices.ContainsFunc(st.sub.Results, func(r sequence.Result) bool { return held[uint64(r.Chain)] }) {
		st.Debt += debtOfWait
	} else if st.Debt > 0 {
		st.Debt--
	}
	for _, r := range st.sub.Results {
		switch i, owed := st.debtOf(r.Chain); {
		case byChain && held[uint64(r.Chain)]:
			if !owed {
				st.Debts = slices.Insert(st.Debts, i, Debt{Chain: r.Chain})
			}
			st.Debts[i].Subblocks += debtOfWait
			st.Debts[i].Held++
		case owed:
			st.Debts[i] = Debt{Chain: r.Chain, Subblocks: st.Debts[i].Subblocks - 1}
		}
	}
	st.Debts = slices.DeleteFunc(st.Debts, func(d Debt) bool { return d.Subblocks == 0 })
	if len(st.Debts) == 0 {
		st.Debts = nil // RLP would not omit an empty list
	}
}

// expire charges for a hold that has ended without a verdict. One without a turn has lacked a chain, which no sender can cause.
func (st *Step) expire(e *Entry) {
	if e.Turns > st.dishonest() {
		st.pause()
		return
	}
	st.heldInVain(e)
}

// heldInVain charges for the hold of an entry that has paid nothing in the end.
func (st *Step) heldInVain(e *Entry) {
	for i, d := range st.Debts {
		if e.Turns > 0 && e.on(d.Chain) {
			st.Debts[i] = Debt{Chain: d.Chain, Subblocks: d.Subblocks + debtOfExpiry*d.Held}
		}
	}
}
