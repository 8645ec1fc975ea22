package overview

import (
	"fmt"
	"strings"
)

// unchecked names something that could not be verified, and the way to check it. It leaves the node healthy.
func (o *Overview) unchecked(format string, args ...any) {
	o.Unchecked = append(o.Unchecked, fmt.Sprintf(format, args...))
}

// nameUnchecked names what the judges had to leave out.
func (o *Overview) nameUnchecked(askedNode bool, registry error) {
	if o.FaultProofs == nil {
		o.unchecked("fault proofs, which this op-node does not check: run check-config --online there")
	}
	if !askedNode {
		o.unchecked("the safe heads: give --node-rpc")
	}
	for _, c := range o.Chains {
		if askedNode && !c.Outside && c.Error == "" && c.CrossSafe == nil {
			o.unchecked("the safe heads of chain %d, which op-node does not have yet: ask again", c.ChainID)
		}
	}
	if registry != nil {
		o.unchecked("the operator registry (%s): ask again", registry)
	}
	if o.Protocol == nil {
		o.unchecked("settings and releases, which this op-node does not tell: run check-config --online there")
		return
	}
	for _, e := range o.Protocol.Engines {
		if e.Release() == "" || o.Protocol.Program == "" {
			o.unchecked("whether the op-geth of chain %d is of op-node's release: compare their --version", e.ChainID)
		}
	}
}

func (o *Overview) writeUnchecked(b *strings.Builder, s Style) {
	for _, text := range o.Unchecked {
		fmt.Fprintln(b, styled(s.Faint, "not checked: "+text))
	}
}
