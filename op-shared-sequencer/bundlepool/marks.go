package bundlepool

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Marked lists the items whose transactions are marked.
func (e *Entry) Marked() (items []int) {
	for i, tx := range e.Transactions {
		if tx != nil && mark.Has(tx) {
			items = append(items, i)
		}
	}
	return items
}

// CheckMarks says whether all marks of its transactions are those of this bundle. envelope has signed the envelope that it runs
// from, and is zero if there is none. Error: *InvalidError.
func (e *Entry) CheckMarks(envelope common.Address) error {
	marked := e.Marked()
	if len(marked) == 0 {
		return nil
	}
	outline := e.outline()
	own := []common.Hash{mark.Digest(outline, common.Address{}), mark.Digest(outline, envelope)}
	for _, i := range marked {
		if !slices.Contains(own, mark.Of(e.Transactions[i])) {
			return &InvalidError{
				Item: i, Chain: e.Bundle.Items[i].Chain, Kind: ErrMark,
				Detail: "it is valid only with the items, expiry and terms that it was signed with, and in the envelope that it was signed for: " +
					"sign the bundle again, or without marks (mark: false in the SDK)",
			}
		}
	}
	return nil
}

func (e *Entry) outline() []byte {
	b := sequence.Bundle{Items: slices.Clone(e.Bundle.Items), Expiry: e.Bundle.Expiry}
	for i, tx := range e.Transactions {
		if tx != nil {
			b.Items[i].Transaction = mark.Outline(uint64(b.Items[i].Chain), tx, e.Senders[i])
		}
	}
	if e.Bundle.Terms != nil {
		b.Terms = new(*e.Bundle.Terms)
		if len(b.Terms.Signature) > 0 {
			b.Terms.Signature = e.name.Owner[:]
		}
	}
	return b.Encode()
}

// admitMarks refuses marks that bind nobody yet, so that no sender relies on them, and those of another bundle.
func (a *admission) admitMarks(e *Entry) error {
	if a.protocolVersion() < protocol.V3 && len(e.Marked()) > 0 {
		return invalid(ErrVersion, "marks need protocol version %d, which this set has not activated: sign the bundle without them", protocol.V3)
	}
	return e.CheckMarks(common.Address{})
}
