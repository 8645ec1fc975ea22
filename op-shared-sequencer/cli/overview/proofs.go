package overview

import "fmt"

// judgeFaultProofs makes problems of the node's findings.
func (o *Overview) judgeFaultProofs() {
	p := o.FaultProofs
	if p == nil {
		o.unchecked("fault proofs, which this op-node does not check: run check-config --online there")
		return
	}
	if !p.Checked {
		o.problem("", "it is not known yet whether fault proofs work: the node is still asking L1 and its chains")
	}
	for _, f := range p.Findings {
		o.problem(fmt.Sprint(f.Kind, f.Chains), "%s", f.Text)
	}
}
