package gateway

// route is where a transaction goes. The sequencer runs any transaction correctly, but has less room than the mempool.
type route int

const (
	// toSequencer: it is refused if the sequencer does not take it.
	toSequencer route = iota
	// preferSequencer: the mempool gets it if the sequencer does not take it.
	preferSequencer
	// besideNeighbours is preferSequencer, unless its neighbours by nonce are in the mempool. Each change of pools would cost
	// a sender a block.
	besideNeighbours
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
