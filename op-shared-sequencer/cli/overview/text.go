package overview

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
)

// Style marks parts of a text, for example with colours. The zero value marks nothing.
type Style struct{ Good, Bad, Faint func(string) string }

func styled(mark func(string) string, text string) string {
	if mark == nil {
		return text
	}
	return mark(text)
}

// Write writes the overview for people.
func (o *Overview) Write(out io.Writer, s Style) error {
	var b strings.Builder
	o.writeHealth(&b, s)
	o.writeUnchecked(&b, s)
	o.writeSlots(&b)
	fmt.Fprintf(&b, "bundles  %d pending (%d bytes), %d executed and not safe yet, %d undone, %d ended\n",
		o.Bundles.Pending, o.Bundles.PendingBytes, o.Bundles.Executed, o.Bundles.Undone, o.Bundles.Ended)
	if o.Ordering != nil {
		writeOrdering(&b, o.Ordering)
	}
	if o.Protocol != nil {
		writeProtocol(&b, o.Protocol)
	}
	if len(o.DependencySets) > 1 {
		writeSets(&b, o.DependencySets)
	}
	o.writeChains(&b)
	if o.Agreement != nil {
		o.Agreement.write(&b, s)
	}
	if o.Registry != nil {
		writeRegistry(&b, o.Registry, s)
	}
	_, err := io.WriteString(out, b.String())
	return err
}

func (o *Overview) writeHealth(b *strings.Builder, s Style) {
	if o.Healthy {
		fmt.Fprintln(b, styled(s.Good, "healthy"))
	} else {
		fmt.Fprintln(b, styled(s.Bad, "degraded"))
	}
	for _, p := range o.Problems {
		fmt.Fprintln(b, "  "+styled(s.Bad, p.Text))
	}
	for _, t := range o.Troubles {
		if health.OnlyWarns(t.Kind, t.What) {
			fmt.Fprintln(b, styled(s.Bad, "warning  "+t.Reason))
		}
	}
	for _, c := range o.Chains {
		for _, note := range c.Notes {
			fmt.Fprintln(b, "note     "+note)
		}
	}
}

func (o *Overview) writeSlots(b *strings.Builder) {
	led := ""
	if o.Leads {
		led = ", led here"
	}
	fmt.Fprintf(b, "slot     %d (%s UTC)%s\n", o.Slot, time.Unix(int64(o.Slot), 0).UTC().Format(time.TimeOnly), led)
	if o.Agreement == nil {
		return
	}
	if o.Last != nil {
		fmt.Fprintf(b, "last     %s, height %d", o.Last.Who(), o.Last.Height)
		if o.Last.Round > 0 {
			fmt.Fprintf(b, ", after %d rounds without a subblock", o.Last.Round)
		}
		fmt.Fprintln(b)
	}
	var next []string
	for _, t := range o.Next {
		next = append(next, t.Who())
	}
	fmt.Fprintf(b, "next     %s\n", strings.Join(next, ", "))
}

func (o *Overview) writeChains(b *strings.Builder) {
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nCHAIN\tSEQUENCED\tUNSAFE\tLAG\tLOCAL SAFE\tCROSS SAFE\tFINALIZED")
	for _, c := range o.Chains {
		head := block(c.Unsafe)
		sequenced := yes(c.Ready)
		if c.Outside {
			sequenced = "not in the set"
		}
		lag := "-"
		if head != nil {
			lag = (time.Duration(c.LagSeconds) * time.Second).String()
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\n", c.ChainID, sequenced, number(head), lag,
			number(c.LocalSafe), number(c.CrossSafe), number(c.Finalized))
	}
	_ = w.Flush()
}

func (a *Agreement) write(b *strings.Builder, s Style) {
	fmt.Fprintf(b, "\nagreement  height %d, %s, %d peers connected, %d set changes pending\n", a.Height, a.part(), len(a.Connected), a.Pending)
	fmt.Fprintf(b, "%s\n", styled(s.Faint, fmt.Sprintf("set %s; counts cover the last %d heights that this operator has seen", a.Set, a.Counted)))
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "OPERATOR\tPOWER\tVOTES\tVOTED\tLED\tPASSED\tADDRESS")
	for _, op := range a.Operators {
		name := op.Name
		if op.Self {
			name += " (this)"
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%d\t%d\t%d\t%s\n", name, op.Power, a.votes(&op), op.Voted, op.Led, op.Passed, op.Address)
	}
	_ = w.Flush()
}

// part says in a few words how this operator takes part.
func (a *Agreement) part() string {
	switch {
	case !a.Running:
		return "stopped"
	case a.Quorum.Loss() != "":
		return "waiting for a quorum"
	case a.Syncing:
		return "syncing"
	case !slices.ContainsFunc(a.Operators, func(o Operator) bool { return o.Self }):
		return "observing"
	}
	return "voting"
}

// votes says whether an operator takes part, and since when it does not.
func (a *Agreement) votes(o *Operator) string {
	if !o.Votes && a.Quorum != nil {
		for _, m := range a.Quorum.Missing {
			if m.Address == o.Address && m.Since != nil {
				return "not since " + health.At(uint64(m.Since.Unix()))
			}
		}
	}
	return yes(o.Votes)
}

// Line is the overview in one line. It has no time, so it only changes when something has happened.
func (o *Overview) Line() string {
	var b strings.Builder
	health := "healthy"
	if !o.Healthy {
		health = "degraded"
	}
	fmt.Fprintf(&b, "%s slot=%d", health, o.Slot)
	if o.Last != nil {
		fmt.Fprintf(&b, " last=%s", o.Last.Who())
	}
	if o.Agreement != nil && len(o.Next) > 0 {
		fmt.Fprintf(&b, " next=%s", o.Next[0].Who())
	}
	for _, c := range o.Chains {
		fmt.Fprintf(&b, " %d=%s/%s/%s/%s", c.ChainID, number(block(c.Unsafe)), number(c.LocalSafe), number(c.CrossSafe), number(c.Finalized))
	}
	fmt.Fprintf(&b, " bundles=%d", o.Bundles.Pending)
	for _, p := range o.Problems {
		fmt.Fprintf(&b, "; %s", p.Text)
	}
	return b.String()
}

// Who is the name of the leader, or its address if it has no name.
func (t Turn) Who() string {
	if t.Name != "" {
		return t.Name
	}
	return t.Leader.Hex()
}

func number(b *Block) string {
	if b == nil {
		return "-"
	}
	return fmt.Sprint(b.Number)
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
