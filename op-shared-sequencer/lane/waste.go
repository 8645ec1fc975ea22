package lane

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Operators have to try every bundle that is listed, and nobody pays for one that fails. So an operator that has lost much time
// to such attempts lists nothing for a while. Senders can stop the lane that way, but not the set.
const (
	wasteForgiven = 50 * time.Millisecond // each second
	// Above the first it lists nothing. Above the second, which the others' measurements are not far from, it refuses
	// leaders who do, but only in protocol version 1.
	wasteToPause  = 500 * time.Millisecond
	wasteToRefuse = 2 * wasteToPause
	maxWaste      = 300 * wasteForgiven
)

// From protocol version 2 on, no vote depends on a stopwatch. What binds a dishonest leader is a budget in the agreed state,
// in the gas that envelopes declare.
const (
	// MaxWastedGas is the waste above which no envelope may be listed.
	MaxWastedGas = 2 * MaxSlotGas
	// ForgivenGas is by how much the waste falls each second.
	ForgivenGas = 5_000_000
)

// chargeWaste adds the envelopes that the subblock has ended without running them.
func (st *Step) chargeWaste() {
	if st.sub.Protocol() < protocol.V2 {
		return
	}
	for _, e := range st.Events {
		if e.Kind == Failed || e.Kind == Declined || e.Kind == Rubbish {
			st.WastedGas += e.Envelope.Gas
		}
	}
}

// Wasted notes time that went into decrypted bundles which were taken back.
func (l *Lane) Wasted(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waste <= wasteToPause && l.waste+d > wasteToPause {
		l.cfg.Log.Warn("Encrypted bundles that did not run have taken much time: none are listed for a while", "time", l.waste+d)
	}
	l.waste = min(l.waste+d, maxWaste)
}

// forgive is called before a step becomes the state.
func (l *Lane) forgive(st *Step) {
	if l.state != nil {
		l.waste = max(l.waste-time.Duration(st.Now-l.state.Now)*wasteForgiven, 0)
	}
}
