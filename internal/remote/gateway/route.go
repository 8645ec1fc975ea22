package gateway

// route is where a transaction goes. The sequencer runs any transaction correctly, but has less room than the mempool.
type route int

const (
	// toSequencer: it is refused if the sequencer does not take it.
	toSequencer route = iota
	// preferSequencer: the mempool gets it if this node is behind, or the sequencer refuses it. It is still refused if it fails
	// the gateway's own checks, such as of its nonce, funds and tip.
	preferSequencer
	// besideNeighbours is preferSequencer, unless its neighbours by nonce are in the mempool. Each change of pools would cost
	// a sender a block.
	besideNeighbours
	// toMempool: the sequencer is not asked. The engine may submit it as part of its trial (tryOnce).
	toMempool
)

// standing is a transaction's place among its sender's others.
type standing struct {
	replacesAtSequencer bool // its nonce is that of one there
	othersAtSequencer   bool
	farAhead            bool // more than maxEarlier come before it, and the sequencer has no room for such a queue
}

func routeOf(e evidence, at standing) route {
	verdict := verdictOf(e)
	switch {
	case at.replacesAtSequencer, verdict == remote:
		return toSequencer
	case verdict == unknown && !e.selfSufficient:
		return toSequencer
	case verdict == unknown && !at.farAhead:
		return preferSequencer
	case at.othersAtSequencer:
		return besideNeighbours
	default:
		return toMempool
	}
}
