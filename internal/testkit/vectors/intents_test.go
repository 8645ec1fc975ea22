package vectors

import (
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common/math"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Only a router checks signatures, so any bytes do here.
func sponsored() *intent.Intent {
	return &intent.Intent{
		User: addressOf("sender"), Chains: []uint64{902, 901}, Gas: intent.MinGas, Fee: big.NewInt(1e12), Payer: addressOf("sponsor"),
		Nonce: math.MaxBig256, Deadline: slot + 24, Signature: []byte{1}, PayerSignature: []byte{2},
		Calls: []intent.Call{{ChainID: 901, To: addressOf("pool"), Value: big.NewInt(7), Data: []byte{3, 4}}},
	}
}

func carried(in *intent.Intent) *sequence.Subblock {
	sub, b := atVersion2(opening()), sequence.IntentBundle(in)
	sub.Steps = nil
	for _, it := range b.Items {
		sub.Steps = append(sub.Steps, sequence.Step{
			Chain: it.Chain, Bundle: b.Hash(), Relay: true, Expiry: b.Expiry, Transactions: [][]byte{transfer(it.Chain, 0)}, Kind: sequence.BundleStep,
		})
	}
	sub.Steps[0].Terms = b.Terms
	return sub
}

func TestSpecIntents(t *testing.T) {
	b := sequence.IntentBundle(sponsored())
	hash := b.Hash()
	require.Equal(t, hash, must(client.IntentHash(sponsored())), "the Go client")
	made := []Vector{{
		Type: "Bundle", Name: "intent", Encoding: b.Encode(), Value: Fields(b),
		Derived: Values{"hash": hash[:], "cancelText": []byte(bundlepool.CancelText(hash))},
	}}

	for _, c := range []struct {
		breaks, name string
		change       func(*sequence.Subblock, *intent.Intent)
	}{
		{"", "intent", func(*sequence.Subblock, *intent.Intent) {}},
		{"S10", "intent in version 1", func(s *sequence.Subblock, _ *intent.Intent) { s.Version = 0 }},
		{"S13", "a carrier is missing", func(s *sequence.Subblock, _ *intent.Intent) { s.Steps = s.Steps[:1] }},
		{"S13", "two carriers in a step", func(s *sequence.Subblock, _ *intent.Intent) {
			s.Steps[1].Transactions = append(s.Steps[1].Transactions, transfer(901, 1))
		}},
		{"S13", "a carrier is no relay step", func(s *sequence.Subblock, _ *intent.Intent) { s.Steps[1].Relay = false }},
		{"S13", "carriers in another order", func(_ *sequence.Subblock, in *intent.Intent) { in.Chains = []uint64{901, 902} }},
		{"S13", "another deadline", func(_ *sequence.Subblock, in *intent.Intent) { in.Deadline++ }},
		{"S13", "other terms beside an intent", func(s *sequence.Subblock, _ *intent.Intent) { s.Steps[0].Terms.First = 1 }},
		{"I", "too little gas", func(_ *sequence.Subblock, in *intent.Intent) { in.Gas-- }},
		{"I", "too much gas", func(_ *sequence.Subblock, in *intent.Intent) { in.Gas = intent.MaxGas + 1 }},
		{"I", "no call", func(_ *sequence.Subblock, in *intent.Intent) { in.Calls = nil }},
		{"I", "a call on another chain", func(_ *sequence.Subblock, in *intent.Intent) { in.Calls[0].ChainID = 903 }},
		{"I", "a user who pays signs twice", func(_ *sequence.Subblock, in *intent.Intent) { in.Payer = in.User }},
	} {
		in := sponsored()
		sub := carried(in)
		c.change(sub, in)
		v := Vector{Type: "Subblock", Name: c.name, Encoding: sub.Encode(), Breaks: c.breaks}
		read, err := sequence.DecodeSubblock(v.Encoding)
		require.Equal(t, c.breaks == "", err == nil, "%s: %v", c.name, err)
		if err == nil {
			v.Derived = Values{"hash": read.Hash().Bytes(), "run 0": hash[:]}
		}
		made = append(made, v)
	}
	Require(t, "intents2.json", made)
}
