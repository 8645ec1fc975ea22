package sequence

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func TestSubblockWithAnIntent(t *testing.T) {
	sample := func() *Subblock {
		b := IntentBundle(&intent.Intent{Chains: []uint64{902, 901}, Calls: []intent.Call{{ChainID: 901}}, Gas: intent.MinGas, Deadline: 9})
		s := &Subblock{Version: protocol.V2, Slot: 5, Index: 1, Results: []Result{{Chain: 901}, {Chain: 902}}}
		for _, it := range b.Items {
			s.Steps = append(s.Steps, Step{Kind: BundleStep, Chain: it.Chain, Bundle: b.Hash(), Expiry: b.Expiry, Relay: true, Transactions: [][]byte{{1}}})
		}
		s.Steps[0].Terms = b.Terms
		return s
	}
	decoded, err := DecodeSubblock(sample().Encode())
	require.NoError(t, err)
	require.Equal(t, decoded.Steps[0].Bundle, BundleOf(decoded.Steps).Hash())

	const oneEach, itsBundle = "one step with one transaction for each", "expected no other terms"
	for _, tc := range []struct {
		change func(*Subblock)
		want   string
	}{
		{func(s *Subblock) { s.Version = 0 }, "need protocol version 2"},
		{func(s *Subblock) { s.Steps = s.Steps[:1] }, oneEach},
		{func(s *Subblock) { s.Steps = append(s.Steps, s.Steps[1]) }, oneEach},
		{func(s *Subblock) { s.Steps[1].Transactions = slices.Repeat(s.Steps[1].Transactions, 2) }, oneEach},
		{func(s *Subblock) { s.Steps[0].Chain, s.Steps[1].Chain = 901, 902 }, itsBundle},
		{func(s *Subblock) { s.Steps[1].Chain = 902 }, itsBundle},
		{func(s *Subblock) { s.Steps[1].Relay = false }, itsBundle},
		{func(s *Subblock) { s.Steps[0].Expiry, s.Steps[1].Expiry = 10, 10 }, itsBundle},
		{func(s *Subblock) { s.Steps[0].Terms.Rebate = 1 }, itsBundle},
		{func(s *Subblock) { s.Steps[0].Terms.Follows = common.Hash{1} }, itsBundle},
		{func(s *Subblock) { s.Steps[1].MayRevert = true }, "may revert"},
		{func(s *Subblock) { s.Steps[0].Terms, s.Steps[1].Terms = nil, s.Steps[0].Terms }, "not its first"},
		{func(s *Subblock) { s.Steps[0].Terms.Intent.Gas = 0 }, "its gas is 0"},
		{func(s *Subblock) { s.Steps[0].Terms.Intent.Chains = nil }, oneEach},
	} {
		s := sample()
		tc.change(s)
		require.ErrorContains(t, s.Check(), tc.want)
	}
}
