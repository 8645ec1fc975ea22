package bundlepool

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checkWhole refuses a bundle that would run a transaction of a replaced bundle without the rest of that one.
func (m *memory) checkWhole(e *Entry) error {
	for i, tx := range e.Transactions {
		if tx == nil {
			continue
		}
		for _, hash := range m.reserved.replacedByTx[e.chainTx(i)] {
			r := m.reserved.replaced[hash]
			if !r.exposes(tx.Hash()) || r.lostPartIsIn(e.Bundle) {
				continue
			}
			return &InvalidError{Item: i, Chain: e.Bundle.Items[i].Chain, Kind: ErrUndone, Detail: fmt.Sprintf(
				"transaction %s is of bundle %s, whose blocks were replaced: send it with that bundle's other items, or sign it again with another fee",
				tx.Hash(), hash)}
		}
	}
	return nil
}

func (r *record) exposes(tx common.Hash) bool {
	item := slices.IndexFunc(r.entry.Transactions, func(own *types.Transaction) bool { return own != nil && own.Hash() == tx })
	return r.exposed(item)
}

// lostPartIsIn says that another bundle has all items that have lost their blocks, in their order and with the same conditions.
func (r *record) lostPartIsIn(other *sequence.Bundle) bool {
	own, rest := r.entry.Bundle, other.Items
	for _, item := range own.Items {
		if !r.hasLost(item.Chain) {
			continue
		}
		at := slices.IndexFunc(rest, func(it sequence.BundleItem) bool { return sameItem(it, item) })
		if at < 0 {
			return false
		}
		rest = rest[at+1:]
	}
	return r.half() || sameConditions(own.Terms, other.Terms)
}

func sameItem(a, b sequence.BundleItem) bool {
	return a.Chain == b.Chain && bytes.Equal(a.Transaction, b.Transaction) && a.MayRevert == b.MayRevert && a.Sync == b.Sync
}

// sameConditions says that two bundles run only in the same circumstances, but for their slots.
func sameConditions(a, b *sequence.Terms) bool {
	conditions := func(t *sequence.Terms) []byte {
		t = cmp.Or(t, new(sequence.Terms))
		data, _ := rlp.EncodeToBytes([]any{t.Conditions, t.Follows, t.Logs}) // a bundle's encoding has them too
		return data
	}
	return bytes.Equal(conditions(a), conditions(b))
}
