package audit

import (
	"fmt"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Ordering is what a set had agreed on for a run of slots. Its values are zero if the ledger does not show them.
type Ordering struct {
	protocol.Ordering
	From sequence.Slot `json:"from"`
	To   sequence.Slot `json:"to"`
	// Checked says whether fills were compared with it. For fcfs that takes arrivals.
	Checked bool `json:"checked"`
}

// followOrdering chooses what a slot is compared with.
func (a *auditor) followOrdering(r *ledger.Record, p protocol.Params) {
	a.rule, a.auction = a.cfg.Rule, a.cfg.Auction
	if len(r.Agreement) > 0 && r.Subblocks[0].Protocol() >= protocol.V3 {
		var o protocol.Ordering
		if p.Version >= protocol.V3 {
			o = p.Ordering()
		}
		a.rule, a.auction = a.cfg.ruleOf(o.Order), o.BundleOrder == string(builder.Auction)
		list := &a.report.Orderings
		if n := len(*list); n == 0 || (*list)[n-1].Ordering != o {
			*list = append(*list, Ordering{Ordering: o, From: r.Slot(), Checked: a.rule != nil})
		}
		(*list)[len(*list)-1].To = r.Slot()
	}
	if a.rule != nil && !strings.Contains(a.report.Order, a.rule.Name()) {
		a.report.Order = strings.TrimPrefix(a.report.Order+"/"+a.rule.Name(), "/")
	}
}

// ruleOf returns the rule of an agreed order, nil if it is not checked.
func (c *Config) ruleOf(order string) Rule {
	switch {
	case c.Rule == nil || c.Rule.Name() == order:
		return c.Rule
	case order == Priority{}.Name():
		return Priority{Accounts: c.PriorityAccounts}
	case order == FCFS{}.Name() && len(c.Seen) > 0:
		return FCFS{Tolerance: c.Tolerance}
	}
	return nil
}

func (r *Report) writeOrderings(b *strings.Builder) {
	for _, o := range r.Orderings {
		text := o.Settings().String()
		if o.Order == "" {
			text = "an order that this ledger does not show"
		}
		if !o.Checked {
			text += "; fills were not checked"
			if o.Order == (FCFS{}).Name() {
				text += ", which takes --arrivals"
			}
		}
		fmt.Fprintf(b, "agreed for slots %d to %d: %s\n", o.From, o.To, text)
	}
}
