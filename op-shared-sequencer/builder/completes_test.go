package builder

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const chainA, chainB = sequence.ChainID(901), sequence.ChainID(902)

// L1 took back some blocks of a bundle. What runs now has to be exactly the items whose blocks are not valid any more.
func TestCompletes(t *testing.T) {
	tx := func(chain sequence.ChainID, n byte) sequence.BundleItem {
		return sequence.BundleItem{Chain: chain, Transaction: []byte{n}}
	}
	relay := sequence.BundleItem{Chain: chainB}
	b := &sequence.Bundle{Items: []sequence.BundleItem{tx(chainA, 1), relay, tx(chainB, 2), tx(chainA, 3)}}
	kept := func(items ...int) (out []Kept) {
		for _, i := range items {
			out = append(out, Kept{ItemResult: bundlepool.ItemResult{Item: i}})
		}
		return out
	}
	for name, test := range map[string]struct {
		kept  []Kept
		items []sequence.BundleItem
		want  bool
	}{
		"no block is valid":    {nil, b.Items, false},
		"chain A is valid":     {kept(0, 3), []sequence.BundleItem{relay, tx(chainB, 2)}, true},
		"chain B is valid":     {kept(1, 2), []sequence.BundleItem{tx(chainA, 1), tx(chainA, 3)}, true},
		"a part of the relays": {kept(0, 1, 3), []sequence.BundleItem{relay, tx(chainB, 2)}, true},
		"all are valid":        {kept(0, 1, 2, 3), nil, true},
		"one is missing":       {kept(1, 2), []sequence.BundleItem{tx(chainA, 1)}, false},
		"the relay is missing": {kept(0, 3), []sequence.BundleItem{tx(chainB, 2)}, false},
		"another order":        {kept(1, 2), []sequence.BundleItem{tx(chainA, 3), tx(chainA, 1)}, false},
		"one too many":         {kept(0, 3), []sequence.BundleItem{relay, tx(chainB, 2), tx(chainB, 9)}, false},
		"one that may revert":  {kept(1, 2), []sequence.BundleItem{{Chain: chainA, Transaction: []byte{1}, MayRevert: true}, tx(chainA, 3)}, false},
		"one that is valid":    {kept(0, 3), []sequence.BundleItem{tx(chainA, 1), relay, tx(chainB, 2)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			for _, version := range []uint64{protocol.V2, protocol.V3} {
				require.Equal(t, test.want, completes(b, &sequence.Bundle{Items: test.items}, test.kept, version))
				require.False(t, completes(b, &sequence.Bundle{Items: test.items, Terms: &sequence.Terms{Rebate: 1}}, test.kept, version), "a rebate that nobody asked for")
			}
		})
	}

	b.Items = []sequence.BundleItem{tx(chainA, 1), relay, tx(chainA, 2), relay}
	merged := &sequence.Bundle{Items: []sequence.BundleItem{relay}}
	require.True(t, completes(b, merged, kept(0, 2), protocol.V3), "the steps of two relay items read as one")
	require.False(t, completes(b, merged, kept(0, 2), protocol.V2))
	require.False(t, completes(b, &sequence.Bundle{Items: []sequence.BundleItem{relay, tx(chainA, 2)}}, kept(0), protocol.V3))
}
