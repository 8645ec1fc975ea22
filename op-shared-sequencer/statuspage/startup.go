package statuspage

import "slices"

// After a start, chains are not ready, peers are not connected, turns are missed and slots are late. None of that
// is a fault until everything has worked once, or Config.Startup has passed.

// starting says whether the operator is still starting. The caller holds mu.
func (p *Page) starting() bool { return p.cfg.Clock.Now().Before(p.startupEnd) }

// noteStarted ends the start-up if everything works. The caller holds mu.
func (p *Page) noteStarted(st *Status) {
	if !p.starting() || !p.onTime {
		return
	}
	for _, c := range st.Chains {
		if c.Member && !c.Reason.Ready() {
			return
		}
	}
	absent := func(o Operator) bool { return o.absence() != "" || o.Missed > 0 }
	if a := st.Agreement; a == nil || !a.Syncing && !slices.ContainsFunc(a.Operators, absent) {
		p.startupEnd = p.cfg.Clock.Now()
	}
}
