package gateway

// verdict says whether a call reaches another chain. Calls, estimates, traces and sends all get it from verdictOf.
type verdict int

const (
	unknown verdict = iota
	plain
	remote
)

// evidence is what is known of a call. The zero value is nothing.
type evidence struct {
	// insists: its access list has synccall.Want, by which its sender says that it is remote.
	insists bool
	// confined: it can call no other chain on any state. It has no gas for code, its function has no call, or its chain has not opted in.
	confined bool
	// reached: it has called synccall.Want in a trial. The router does so before it reverts for want of a plan.
	reached bool
	// exact: that trial has had the state that the call will meet, with all of its sender's earlier transactions.
	exact bool
	// selfSufficient: it has succeeded in that trial, and its contract exists.
	selfSufficient bool
	// gasUsed is that of a trial at the client.
	gasUsed uint64
}

func verdictOf(e evidence) verdict {
	switch {
	case e.insists, e.reached:
		return remote
	case e.confined, e.exact:
		return plain
	default:
		return unknown
	}
}
