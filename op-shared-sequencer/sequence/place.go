package sequence

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
)

// Place says to which part of a subblock a step belongs. The parts have the order of these
// constants, by rule:
type Place uint8

const (
	// BeforeFills has the bundles that came before the fill time, in their order of arrival.
	BeforeFills Place = iota
	// Fill has the plain transactions of the pools, a step for each chain, ascending by chain.
	Fill
	// PlainRelay has the executions of messages that plain transactions have sent, a step each.
	PlainRelay
	// AfterFills has the bundles that came later, in their order of arrival.
	AfterFills
)

func (p Place) String() string { return [...]string{"bundle", "fill", "relay", "late bundle"}[p] }

// Places returns the place of each step. It fails if the steps are not in the order of places. It
// does not check the order of bundles: only the leader knows when they came.
func (s *Subblock) Places() ([]Place, error) {
	places := make([]Place, 0, len(s.Steps))
	at, filled := BeforeFills, ChainID(0)
	for w := range Works(s.Steps) {
		st := &w.Steps[0]
		next, ok := w.Kind.PlaceFrom(at)
		switch {
		case !ok:
			return nil, fmt.Errorf("step %d has plain transactions of chain %s behind a bundle that came after the fills", w.First, st.Chain)
		case w.Kind == FillStep:
			filled = st.Chain
		case w.Kind == RelayStep && (len(st.Transactions) != 1 || !executesMessage(st.Transactions[0])):
			return nil, fmt.Errorf("step %d has plain transactions of chain %s behind the fill of chain %s: expected one transaction that executes a message", w.First, st.Chain, filled)
		}
		at = next
		for range w.Steps {
			places = append(places, at)
		}
	}
	return places, nil
}

func executesMessage(raw []byte) bool {
	tx := new(types.Transaction)
	return tx.UnmarshalBinary(raw) == nil && Executes(tx)
}

// Executes says whether a transaction may execute a message: whether it has the CrossL2Inbox in its
// access list.
func Executes(tx *types.Transaction) bool {
	return slices.ContainsFunc(tx.AccessList(), func(a types.AccessTuple) bool { return a.Address == params.InteropCrossL2InboxAddress })
}
