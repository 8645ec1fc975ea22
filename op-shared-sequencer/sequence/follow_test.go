package sequence

import (
	"bytes"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"
)

// The steps of a bundle are the bundle, whether they begin with what it follows or not.
func TestFollowed(t *testing.T) {
	public := []byte("public")
	b := &Bundle{Items: []BundleItem{{Chain: 1, Transaction: []byte("a")}, {Chain: 2, Transaction: []byte("b")}}, Expiry: 9,
		Terms: &Terms{Follows: crypto.Keccak256Hash(public)}}
	steps := func(txs ...Step) (out []Step) {
		for i, st := range txs {
			st.Bundle, st.Expiry = b.Hash(), b.Expiry
			if i == 0 {
				st.Terms = b.Terms
			}
			out = append(out, st)
		}
		return out
	}
	first, second := Step{Chain: 1, Transactions: [][]byte{[]byte("a")}}, Step{Chain: 2, Transactions: [][]byte{[]byte("b")}}
	leading := func(chain ChainID, mayRevert bool) Step {
		return Step{Chain: chain, Transactions: [][]byte{public}, MayRevert: mayRevert}
	}
	for name, c := range map[string]struct {
		steps []Step
		led   bool
		whole bool
		wrong string
	}{
		"in the block":     {steps(first, second), false, true, ""},
		"first":            {steps(leading(1, true), first, second), true, true, ""},
		"on another chain": {steps(leading(2, true), first, second), true, true, "on another chain"},
		"may not revert":   {steps(leading(1, false), first, second), true, true, "may not revert"},
		"second":           {steps(first, leading(1, true), second), false, false, ""},
		"alone":            {steps(leading(1, true)), false, false, ""},
		"another one":      {steps(Step{Chain: 1, MayRevert: true, Transactions: [][]byte{[]byte("x")}}, first, second), false, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			own, led := Own(c.steps)
			require.Equal(t, c.led, led)
			require.Equal(t, c.whole, BundleOf(c.steps).Hash() == b.Hash())
			require.Equal(t, c.whole, len(own) == len(b.Items) && bytes.Equal(own[0].Transactions[0], []byte("a")))
			err := (&Subblock{Steps: c.steps}).checkBundles()
			if c.wrong == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.wrong)
			}
		})
	}
	back, err := DecodeBundle(b.Encode())
	require.NoError(t, err)
	require.Equal(t, b.Hash(), back.Hash())
	require.Equal(t, b.Terms.Follows, back.Terms.Follows)
	require.ErrorContains(t, (&Terms{Rebate: 1, Follows: common.Hash{1}}).Check(), "rebate")
}

// Terms that name nothing to follow have the encoding that they always had, so ledgers, pools and operators of earlier
// versions have the same bundles.
func TestTermsOfEarlierVersions(t *testing.T) {
	type earlier struct {
		First         Slot
		ReplacementID common.Hash
		Signature     []byte
		Conditions    []Condition
		Rebate        uint64 `rlp:"optional"`
	}
	for _, terms := range []Terms{{First: 7}, {ReplacementID: common.Hash{1}, Signature: []byte{2}, Rebate: 3}, {Conditions: []Condition{{Chain: 4}}}} {
		old, err := rlp.EncodeToBytes(&earlier{terms.First, terms.ReplacementID, terms.Signature, terms.Conditions, terms.Rebate})
		require.NoError(t, err)
		now, err := rlp.EncodeToBytes(&terms)
		require.NoError(t, err)
		require.Equal(t, old, now)
	}
}
