package outcome

// Time is what work has had of the leader's.
type Time struct {
	Fair         bool // it had as much as any work may ask for
	Unbegun      bool // the time was over before any of it ran
	OnlyOvertime bool // it began after the time for bundles had ended
	AfterOthers  bool // the subblock has other work already
	AllOvertime  bool // it was the subblock's first, and has used up the overtime
	BeganLate    bool // the leader was slow before it
}

// blame says whose fault it is that work has run out of time. Its own counts towards its failure, and without any it keeps its place.
func (t Time) blame(o *Outcome) {
	o.Timeout = t.Fair
	switch {
	case t.Unbegun, t.OnlyOvertime:
		o.Blameless = true
	case t.Fair:
	case t.AfterOthers:
		o.Blameless = true
	case t.AllOvertime:
		o.SkipsSlot, o.Timeout = true, !t.BeganLate
	}
}
