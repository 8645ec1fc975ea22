package lane

import (
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
)

// Operators have to try every bundle that is listed, and nobody pays for one that fails. So an operator that has lost much time
// to such attempts lists less for a while: gas alone does not say how slow an attempt is.
const (
	wasteForgiven = 50 * time.Millisecond // each second
	// Above the first it lists less. Above the second, which the others' measurements are not far from, it refuses
	// leaders who do, but only in protocol version 1.
	wasteToPause  = 500 * time.Millisecond
	wasteToRefuse = 2 * wasteToPause
	maxWaste      = 300 * wasteForgiven
)

// hasTimeFor says whether this operator's waste lets it list an envelope. Each wasteToPause halves the gas that it takes
// without credit. In protocol version 1 the first one stops all listing.
func (l *Lane) hasTimeFor(st *Step, e *envelope.Envelope) bool {
	if !st.credited() {
		return l.waste <= wasteToPause
	}
	return st.beyondCredit(e) <= l.gasWithoutCredit()
}

func (l *Lane) gasWithoutCredit() uint64 { return uint64(envelope.MaxGas) >> (l.waste / wasteToPause) }

// tooSlow returns, after a lost round, the envelopes that this operator would no longer list. If they cost this round too, the next
// leader runs none, and those of senders who pay may be dropped with them.
func (l *Lane) tooSlow(st *Step) (ids []common.Hash) {
	if l.turn.round == 0 {
		return nil
	}
	for _, e := range st.Queue {
		if st.uncovered(e.Envelope.Sender, e.Envelope.Gas) > l.gasWithoutCredit() {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

// Wasted notes time that went into decrypted bundles which were taken back.
func (l *Lane) Wasted(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waste <= wasteToPause && l.waste+d > wasteToPause {
		l.cfg.Log.Warn("Encrypted bundles that did not run have taken much time: fewer are listed for a while", "time", l.waste+d)
	}
	l.waste = min(l.waste+d, maxWaste)
}

// forgive is called before a step becomes the state.
func (l *Lane) forgive(st *Step) {
	if l.state != nil {
		l.waste = max(l.waste-time.Duration(st.Now-l.state.Now)*wasteForgiven, 0)
	}
}
