package lane

import (
	"time"
)

// Operators have to try every bundle that is listed, and nobody pays for one that fails. So an operator that has lost much time
// to such attempts lists nothing for a while. Senders can stop the lane that way, but not the set.
const (
	wasteForgiven = 50 * time.Millisecond // each second
	// Above the first it lists nothing. Above the second, which the others' measurements are not far from, it refuses
	// leaders who do.
	wasteToPause  = 500 * time.Millisecond
	wasteToRefuse = 2 * wasteToPause
	maxWaste      = 300 * wasteForgiven
)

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
