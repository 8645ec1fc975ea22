package service

import (
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// leaderlessTime is for how long an answer is used again. The statuses cost too much to read them for every transaction.
const leaderlessTime = 100 * time.Millisecond

// leaderless knows the chains whose transactions no leader would get from this node.
type leaderless struct {
	drivers *drivers

	mu      sync.Mutex
	reasons map[sequence.ChainID]string
	until   time.Time
}

// why is gateway.Config.Leaderless.
func (l *leaderless) why(chain sequence.ChainID) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.drivers.clock.Now(); !now.Before(l.until) {
		l.reasons = l.read()
		l.until = now.Add(leaderlessTime)
	}
	return l.reasons[chain]
}

func (l *leaderless) read() map[sequence.ChainID]string {
	var agreement *cometbft.Status
	if comet := l.drivers.comet; comet != nil {
		agreement = new(comet.Status())
	}
	reasons := map[sequence.ChainID]string{}
	for _, c := range l.drivers.core.Status() {
		reasons[c.Chain] = whyLeaderless(&c, agreement)
	}
	return reasons
}

// whyLeaderless names only what lasts until somebody acts. A transaction waits out a lost quorum or a slow client in its pool.
// agreement is nil at a solo operator.
func whyLeaderless(c *chains.Status, agreement *cometbft.Status) string {
	solo := agreement == nil
	switch {
	case !c.Member:
		return "the chain has not joined this set of operators, or has left it"
	case solo && (c.Reason.Cause == chains.SwitchedOff || c.Reason.Cause == chains.Unfit): // in a set the others lead
		return "its only operator has stopped sequencing the chain"
	case !solo && agreement.Operator != (common.Address{}) && agreement.Power == 0:
		return "its operator has not joined the set, or was removed"
	}
	return ""
}
