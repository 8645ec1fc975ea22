package stake

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common"
)

// Listed is an operator as its last entry with power names it.
type Listed struct {
	Address common.Address
	Name    string
	Node    string
}

// Roster sums up a registry's entries. The zero value has read none.
type Roster struct {
	Operators []Listed        // in the order of their last entries
	Chains    map[uint64]bool // whether each has opted in
	read      uint64
}

// Extend adds the entries that are new.
func (r *Roster) Extend(ctx context.Context, registry Contract) error {
	if r.Chains == nil {
		r.Chains = map[uint64]bool{}
	}
	for {
		entries, _, err := registry.Entries(ctx, r.read)
		if err != nil || len(entries) == 0 {
			return err
		}
		r.read += uint64(len(entries))
		for _, e := range entries {
			if e.Chain != 0 {
				r.Chains[uint64(e.Chain)] = e.Operator.Power > 0
				continue
			}
			o := Listed{e.Operator.Address, e.Operator.Name, e.Node}
			if e.Operator.Power == 0 {
				o = r.Operator(o.Address)
			}
			r.Operators = append(slices.DeleteFunc(r.Operators, func(l Listed) bool { return l.Address == o.Address }), o)
		}
	}
}

// Operator has only the address if no entry names it.
func (r *Roster) Operator(address common.Address) Listed {
	for _, o := range r.Operators {
		if o.Address == address {
			return o
		}
	}
	return Listed{Address: address}
}
