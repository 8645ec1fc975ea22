package lane

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// What credit does not cover shares one allowance. It is agreed state, so it also binds a dishonest leader, and no vote depends
// on a stopwatch. Protocol version 1 has none.
const (
	// Allowance bounds the uncovered gas in the queue, together with what was wasted lately.
	Allowance = 3 * envelope.MaxGas
	// ForgivenGas is by how much the waste falls each second.
	ForgivenGas = 5_000_000
)

// errNoRoom wraps the reasons for which an envelope has to wait for others.
var errNoRoom = errors.New("it is over the limits of a slot")

// listing is an envelope that the open slot has listed.
type listing struct {
	*envelope.Envelope
	covered bool // wholly, by its sender's credit
}

// claims is the gas that envelopes with a place have declared. Any of them may yet fail.
type claims struct {
	by        map[common.Address]uint64
	uncovered uint64
}

func (s *State) claims() *claims {
	c := &claims{by: map[common.Address]uint64{}}
	for i := range s.Queue {
		c.add(s, s.Queue[i].Envelope)
	}
	return c
}

// beyond returns the gas of one more envelope that its sender's credit does not cover.
func (c *claims) beyond(s *State, e *envelope.Envelope) uint64 {
	return min(e.Gas, s.uncovered(e.Sender, c.by[e.Sender]+e.Gas))
}

func (c *claims) add(s *State, e *envelope.Envelope) {
	c.uncovered += c.beyond(s, e)
	c.by[e.Sender] += e.Gas
}

// credited says whether the subblock's rules know credit.
func (st *Step) credited() bool { return st.sub.Protocol() >= protocol.V2 }

// beyondCredit returns the gas that an envelope would take from the allowance. It is called after the subblock's envelopes are opened.
func (st *Step) beyondCredit(e *envelope.Envelope) uint64 {
	if st.claimed == nil {
		st.claimed = st.claims()
	}
	return st.claimed.beyond(st.State, e)
}

// hasRoom says whether the slot and the allowance have room for an envelope. Error: errNoRoom.
func (st *Step) hasRoom(e listing) error {
	all, class, own := usage{}.with(e), usage{}.with(e), usage{}.with(e)
	for _, other := range st.listed {
		all = all.with(other)
		if other.covered == e.covered {
			class = class.with(other)
		}
		if other.Sender == e.Sender {
			own = own.with(other)
		}
	}
	overSenderLimit := own.envelopes > MaxSlotPerSender || own.gas > envelope.MaxGas
	if len(st.Queue) >= MaxQueue || all.exceeds(3) || overSenderLimit {
		return errNoRoom
	}
	if !st.credited() {
		return nil
	}
	if class.exceeds(2) {
		return fmt.Errorf("%w: a third is kept for senders with credit, and a third for those without", errNoRoom)
	}
	// An envelope takes at most half of what is left, so large ones always leave room for smaller ones.
	need := st.beyondCredit(e.Envelope)
	if left := Allowance - min(Allowance, st.WastedGas+st.claimed.uncovered); need > left/2 {
		return fmt.Errorf("%w: credit does not cover %d of its gas, and the allowance has room for %d", errNoRoom, need, left/2)
	}
	return nil
}

// usage is what envelopes take of a slot.
type usage struct{ envelopes, bytes, gas uint64 }

func (u usage) with(e listing) usage {
	return usage{u.envelopes + 1, u.bytes + uint64(len(e.Ciphertext)), u.gas + e.Gas}
}

// exceeds says whether it is more than so many thirds of one of a slot's limits.
func (u usage) exceeds(thirds uint64) bool {
	return 3*u.envelopes > thirds*MaxSlotEnvelopes || 3*u.bytes > thirds*MaxSlotBytes || 3*u.gas > thirds*MaxSlotGas
}
