package overview

import (
	"fmt"
	"strings"
)

// judgeFaultProofs makes problems of a strict node's findings.
func (o *Overview) judgeFaultProofs() {
	p := o.FaultProofs
	if p == nil {
		o.unchecked("fault proofs, which this op-node does not check: run check-config --online there")
		return
	}
	if !p.Strict {
		if !p.Checked {
			o.unchecked("fault proofs, as the node is still asking L1 and its chains: ask again")
		}
		return
	}
	if !p.Checked {
		o.problem("", "it is not known yet whether fault proofs work: the node is still asking L1 and its chains")
	}
	for _, f := range p.Findings {
		o.problem(fmt.Sprint(f.Kind, f.Chains), "%s", f.Text)
	}
}

// warnOfFaultProofs writes the findings of any other node, which leave it healthy.
func (o *Overview) warnOfFaultProofs(b *strings.Builder, s Style) {
	if p := o.FaultProofs; p != nil && !p.Strict {
		for _, f := range p.Findings {
			fmt.Fprintln(b, styled(s.Bad, "warning  "+f.Text))
		}
	}
}
