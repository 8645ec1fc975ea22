package vectors

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// bracketed has the steps of a bundle whose second transaction calls nobody, and whose others call chain 902.
func bracketed(b *sequence.Bundle) *sequence.Subblock {
	sub := opening()
	sub.Version, sub.Steps = protocol.V3, nil
	for i, it := range b.Items {
		user := sequence.Step{Chain: it.Chain, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{{1}}, Kind: sequence.BundleStep}
		home := user
		home.Relay, home.Carrier = true, true
		join := home
		join.Chain = 902
		user.Transactions, user.Sync, user.MayRevert = [][]byte{it.Transaction}, true, it.MayRevert
		if i == 1 {
			sub.Steps = append(sub.Steps, user)
		} else {
			sub.Steps = append(sub.Steps, home, user, home, join)
		}
	}
	return sub
}

func TestSpecSecondRouter(t *testing.T) {
	var made []Vector
	addBundle := func(name string, b *sequence.Bundle) {
		derived := Values{"hash": b.Hash().Bytes(), "cancelText": []byte(bundlepool.CancelText(b.Hash()))}
		made = append(made, Vector{Type: "Bundle", Name: name, Encoding: b.Encode(), Value: Fields(b), Derived: derived})
	}
	addSubblock := func(breaks, name string, sub *sequence.Subblock) {
		v := Vector{Type: "Subblock", Name: name, Encoding: sub.Encode(), Breaks: breaks}
		read, err := sequence.DecodeSubblock(v.Encoding)
		require.Equal(t, breaks == "", err == nil, "%s: %v", name, err)
		if err == nil {
			v.Derived = Values{"hash": read.Hash().Bytes(), "run 0": sub.Steps[0].Bundle[:]}
		}
		made = append(made, v)
	}

	in := sponsored()
	in.Version = 2
	require.Equal(t, sequence.IntentBundle(in).Hash(), must(client.IntentHash(in)), "the Go client")
	addBundle("intent of version 2", sequence.IntentBundle(in))
	sub := carried(in)
	addSubblock("S10", "intent of version 2 in protocol version 2", sub)
	sub.Version = protocol.V3
	addSubblock("", "intent of version 2", sub)
	in.Version = 1
	addSubblock("I", "intent that states version 1", sub)

	b := &sequence.Bundle{Expiry: slot + 24}
	for nonce := range uint64(3) {
		b.Items = append(b.Items, sequence.BundleItem{Chain: 901, Transaction: transfer(901, nonce), MayRevert: nonce == 2, Sync: true})
	}
	addBundle("sync items", b)
	for _, c := range []struct {
		breaks, name string
		change       func(*sequence.Subblock)
	}{
		{"", "two brackets, and a transaction that calls nobody", func(*sequence.Subblock) {}},
		{"S10", "brackets in version 2", func(s *sequence.Subblock) { s.Version = protocol.V2 }},
		{"S14", "a bracket without open", func(s *sequence.Subblock) { s.Steps = s.Steps[1:] }},
		{"S14", "a bracket without a join", func(s *sequence.Subblock) { s.Steps = s.Steps[:3] }},
		{"S14", "two joins on one chain", func(s *sequence.Subblock) { s.Steps = append(s.Steps, s.Steps[3]) }},
		{"S14", "a join before close", func(s *sequence.Subblock) { slices.Reverse(s.Steps[2:4]) }},
		{"S14", "open is no relay step", func(s *sequence.Subblock) { s.Steps[0].Relay = false }},
		{"S14", "two transactions in a bracket", func(s *sequence.Subblock) { s.Steps[1].Transactions = [][]byte{{1}, {2}} }},
	} {
		sub := bracketed(b)
		c.change(sub)
		addSubblock(c.breaks, c.name, sub)
	}

	args := markedArgs()
	args.Items[2].Sync = true
	var none common.Address
	b = byClient(t, args, none)
	e := must(bundlepool.Admissible(b))
	require.NoError(t, e.CheckMarks(none))
	given, derived := Values{"envelope": none[:]}, Values{"digest": mark.Of(e.Transactions[2]).Bytes()}
	made = append(made, Vector{Type: "marked bundle", Name: "with a sync item", Encoding: b.Encode(), Given: given, Derived: derived})
	b.Items[2].Sync = false
	require.Error(t, must(bundlepool.Admissible(b)).CheckMarks(none))
	made = append(made, Vector{Type: "marked bundle", Name: "sync was removed", Encoding: b.Encode(), Given: given, Breaks: "M"})
	Require(t, "sync3.json", made)

	made = nil
	b = &sequence.Bundle{Expiry: slot + 24}
	for nonce := range uint64(3) {
		b.Items = append(b.Items, sequence.BundleItem{Chain: 901, Transaction: transfer(901, nonce), MayRevert: true, Sync: true})
	}
	reason := func(breaks, name string, version uint64, step, data int) {
		sub := bracketed(b)
		sub.Version, sub.Steps[step].Reason = version, &sequence.Reason{Chain: 902, Text: "slippage", Data: make([]byte, data)}
		addSubblock(breaks, name, sub)
	}
	reason("", "a reason of 256 bytes", protocol.V4, 4, 248)
	reason("S16", "a reason of 257 bytes", protocol.V4, 4, 249)
	reason("S16", "a reason in version 3", protocol.V3, 4, 0)
	reason("S16", "a reason in a bracket", protocol.V4, 1, 0)
	reason("S16", "a reason of a carrier", protocol.V4, 0, 0)
	Require(t, "reasons4.json", made)
}
