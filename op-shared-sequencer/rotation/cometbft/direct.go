package cometbft

import (
	"fmt"

	"github.com/cometbft/cometbft/p2p"
)

// directKey is where CometBFT's reactor looks whether a peer gets blocks from their leaders (cometbft-patches).
const directKey = "ConsensusReactor.direct"

// direct says whether this node is connected to every operator whose turn it waits for. Its peers then pass blocks on to
// it only when it asks.
func (a *app) direct() bool {
	s := a.current()
	for _, o := range s.set.Operators() {
		if v := voterOf(o.ConsensusKey); v != a.self && !a.presence.connected(o.Address) && !a.skips(s, v) {
			return false
		}
	}
	return true
}

func directMessage(direct bool) []byte {
	if direct {
		return []byte{kindDirect, 1}
	}
	return []byte{kindDirect, 0}
}

func keepDirect(from p2p.Peer, data []byte) error {
	if len(data) != 1 || data[0] > 1 {
		return fmt.Errorf("%w: a message of kind %d has to be the byte 0 or 1", ErrGarbage, kindDirect)
	}
	from.Set(directKey, data[0] == 1)
	return nil
}
