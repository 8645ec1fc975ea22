package vectors

import (
	"crypto/ecdsa"
	"fmt"
	"math"
	"math/big"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const slot = 1_800_000_000

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func hashOf(name string) common.Hash { return crypto.Keccak256Hash([]byte(name)) }

func keyOf(name string) *ecdsa.PrivateKey { return must(crypto.ToECDSA(hashOf(name).Bytes())) }

func addressOf(name string) common.Address { return crypto.PubkeyToAddress(keyOf(name).PublicKey) }

func list(items ...any) []byte { return must(rlp.EncodeToBytes(items)) }

func transfer(chain sequence.ChainID, nonce uint64) []byte {
	return must(types.MustSignNewTx(keyOf("sender"), types.LatestSignerForChainID(chain.ID().ToBig()), &types.DynamicFeeTx{
		Nonce: nonce, Gas: 21_000, GasTipCap: big.NewInt(1e6), GasFeeCap: big.NewInt(1e9), To: new(addressOf("recipient")),
	}).MarshalBinary())
}

func bundleWith(terms *sequence.Terms) *sequence.Bundle {
	return &sequence.Bundle{Expiry: slot + 24, Terms: terms, Items: []sequence.BundleItem{
		{Chain: 901, Transaction: transfer(901, 1)}, {Chain: 902}, {Chain: 902, Transaction: transfer(902, 1), MayRevert: true},
	}}
}

// opening has a fill and a backrun with its target, whose relay item takes two steps.
func opening() *sequence.Subblock {
	target := transfer(901, 0)
	b := bundleWith(&sequence.Terms{Follows: crypto.Keccak256Hash(target)})
	sub := &sequence.Subblock{Slot: slot, Parent: hashOf("subblock before"), Steps: []sequence.Step{
		{Chain: 902, Transactions: [][]byte{transfer(902, 0)}},
		{Chain: 901, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{target}, MayRevert: true, Terms: b.Terms},
		{Chain: 901, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{b.Items[0].Transaction}},
		{Chain: 902, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{{2, 1}}, Relay: true},
		{Chain: 902, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{{2, 2}}, Relay: true},
		{Chain: 902, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{b.Items[2].Transaction}, MayRevert: true},
	}}
	for _, c := range []sequence.ChainID{901, 902} {
		sub.Openings = append(sub.Openings, sequence.Opening{
			Chain: c, ParentHash: hashOf("parent " + c.String()), ParentNumber: 41, L1Origin: eth.BlockID{Hash: hashOf("origin"), Number: 7},
			PrevRandao: hashOf("randao"), FeeRecipient: addressOf("vault"), ParentBeaconRoot: hashOf("beacon"), GasLimit: 60_000_000,
			Deposits: [][]byte{{0x7e, 1}},
		})
		sub.Results = append(sub.Results, sequence.Result{Chain: c, Transactions: 3, GasUsed: 88_000, ReceiptsRoot: hashOf("receipts " + c.String())})
	}
	sub.Openings[0].EIP1559Params = []byte{0, 0, 0, 250, 0, 0, 0, 6}
	sub.Openings[0].MinBaseFee = []uint64{0}
	return sub
}

// sealing follows opening, and defers one seal.
func sealing() *sequence.Subblock {
	return &sequence.Subblock{Slot: slot, Index: 1, Parent: opening().Hash(), Results: opening().Results, Seals: []sequence.Seal{
		{Chain: 901, BlockHash: hashOf("block 901"), Number: 42}, {Chain: 902, Number: 42},
	}}
}

func TestSpecBundles(t *testing.T) {
	full := bundleWith(&sequence.Terms{First: slot, ReplacementID: hashOf("replacement"), Rebate: 1000, Conditions: []sequence.Condition{
		{Chain: 901, NumberMin: 1, NumberMax: 256, TimeMin: slot, TimeMax: math.MaxUint64},
		{Chain: 902, Accounts: []sequence.KnownAccount{
			{Address: common.Address{1}, StorageRoot: hashOf("root")},
			{Address: common.Address{2}, Slots: []sequence.KnownSlot{{Value: hashOf("value")}, {Key: hashOf("key")}}},
		}},
	}})
	require.NoError(t, full.Sign(keyOf("sender")))
	var made []Vector
	valid := func(name string, b *sequence.Bundle) {
		read := must(bundlepool.Valid(must(sequence.DecodeBundle(b.Encode()))))
		require.Equal(t, b.Encode(), must(clientArgs(b).Encode()), "the Go client")
		derived := Values{"hash": read.Hash[:], "cancelText": []byte(bundlepool.CancelText(read.Hash))}
		if named, ok := read.Name(); ok {
			derived["owner"] = named.Owner[:]
		}
		made = append(made, Vector{Type: "Bundle", Name: name, Encoding: b.Encode(), Value: Fields(b), Derived: derived})
	}
	valid("no terms", bundleWith(nil))
	valid("replacement, conditions and rebate", full)
	valid("backrun", bundleWith(&sequence.Terms{Follows: hashOf("target")}))

	invalid := func(name string, encoding []byte) {
		_, err := sequence.DecodeBundle(encoding)
		require.ErrorIs(t, err, sequence.ErrMalformed, name)
		made = append(made, Vector{Type: "Bundle", Name: name, Encoding: encoding, Breaks: "E"})
	}
	none, one := []any{}, uint(1)
	invalid("optional field that is zero", list([]any{[]any{one, "tx", false}}, one))
	invalid("bool of 2", list([]any{[]any{one, "tx", uint(2)}}, one))
	invalid("unknown field", list([]any{[]any{one, "tx", true, one}}, one))
	invalid("missing field", list(none))
	invalid("leading zero", list(none, []byte{0, 1}))
	invalid("integer of 65 bits", list(none, new(big.Int).Lsh(common.Big1, 64)))
	invalid("non-minimal string", list(none, rlp.RawValue{0x81, 1}))
	invalid("short hash", list(none, one, []any{one, "id", "", none}))
	invalid("trailing byte", append(list(none, one), 0))
	Require(t, "bundles.json", made)
}

func clientArgs(b *sequence.Bundle) *client.BundleArgs {
	number := func(n uint64) *hexutil.Uint64 { return unlessZero(hexutil.Uint64(n)) }
	a := &client.BundleArgs{ExpirySlot: number(uint64(b.Expiry))}
	for _, it := range b.Items {
		a.Items = append(a.Items, client.ItemArgs{ChainID: number(uint64(it.Chain)), Tx: it.Transaction, Relay: it.Relay(), MayRevert: it.MayRevert})
	}
	if b.Terms == nil {
		return a
	}
	a.FirstSlot = number(uint64(b.Terms.First))
	a.ReplacementID = unlessZero(b.Terms.ReplacementID)
	a.ReplacementSignature = b.Terms.Signature
	a.Rebate = number(b.Terms.Rebate)
	a.Follows = unlessZero(b.Terms.Follows)
	for _, c := range b.Terms.Conditions {
		known := map[common.Address]client.KnownAccount{}
		for address, account := range c.Conditional().KnownAccounts {
			known[address] = client.KnownAccount(account)
		}
		a.Conditions = append(a.Conditions, client.ConditionArgs{
			ChainID: number(uint64(c.Chain)), BlockNumberMin: number(c.NumberMin), BlockNumberMax: number(c.NumberMax),
			TimestampMin: number(c.TimeMin), TimestampMax: number(c.TimeMax), KnownAccounts: known,
		})
	}
	return a
}

func unlessZero[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

// costly is a run whose terms cost n points.
func costly(id byte, n int) sequence.Step {
	terms := new(sequence.Terms)
	for ; n > 0; n -= 5 {
		c := sequence.Condition{Chain: sequence.ChainID(len(terms.Conditions) + 1)}
		for _, bound := range []*uint64{&c.NumberMin, &c.NumberMax, &c.TimeMin, &c.TimeMax}[:min(n-1, 4)] {
			*bound = 1
		}
		terms.Conditions = append(terms.Conditions, c)
	}
	return sequence.Step{Chain: 901, Bundle: common.Hash{id}, Transactions: [][]byte{{1}}, Terms: terms}
}

func TestSpecSubblocks(t *testing.T) {
	var made []Vector
	valid := func(name string, sub *sequence.Subblock, value any) {
		read := must(sequence.DecodeSubblock(sub.Encode()))
		derived := Values{"hash": read.Hash().Bytes()}
		for run := range read.Bundles() {
			derived[fmt.Sprint("run ", len(derived)-1)] = sequence.BundleOf(run).Hash().Bytes()
		}
		made = append(made, Vector{Type: "Subblock", Name: name, Encoding: sub.Encode(), Value: value, Derived: derived})
	}
	valid("opening", opening(), Fields(opening()))
	valid("sealing", sealing(), Fields(sealing()))
	activating := sealing()
	activating.Lane = new(sequence.Lane)
	valid("activates the lane", activating, Fields(activating))
	dearest := sealing()
	dearest.Steps = []sequence.Step{costly(1, 1000), costly(2, 1000), costly(3, 1000), costly(4, 1000)}
	valid("conditions at both limits", dearest, nil)

	for _, c := range []struct {
		rule, name string
		change     func(*sequence.Subblock)
	}{
		{"S1", "openings after the first subblock", func(s *sequence.Subblock) { s.Index = 1 }},
		{"S1", "no openings", func(s *sequence.Subblock) { s.Openings = nil }},
		{"S2", "result twice", func(s *sequence.Subblock) { s.Results[1].Chain = 901 }},
		{"S2", "missing seal", func(s *sequence.Subblock) { s.Seals = sealing().Seals[:1] }},
		{"S3", "short EIP-1559 parameters", func(s *sequence.Subblock) { s.Openings[0].EIP1559Params = []byte{1} }},
		{"S3", "two minimum base fees", func(s *sequence.Subblock) { s.Openings[0].MinBaseFee = []uint64{1, 2} }},
		{"S4", "empty step", func(s *sequence.Subblock) { s.Steps[0].Transactions = nil }},
		{"S4", "chain that is not open", func(s *sequence.Subblock) { s.Steps[0].Chain = 903 }},
		{"S5", "plain step with an expiry", func(s *sequence.Subblock) { s.Steps[0].Expiry = 1 }},
		{"S6", "two expiries", func(s *sequence.Subblock) { s.Steps[2].Expiry++ }},
		{"S6", "late terms", func(s *sequence.Subblock) { s.Steps[2].Terms = new(sequence.Terms) }},
		{"S6", "relay that may revert", func(s *sequence.Subblock) { s.Steps[3].MayRevert = true }},
		{"S7", "rebate and follows", func(s *sequence.Subblock) { s.Steps[1].Terms.Rebate = 1 }},
		{"S7", "terms cost 1,001", func(s *sequence.Subblock) { s.Steps = []sequence.Step{costly(1, 1001)} }},
		{"S8", "terms cost 4,001 together", func(s *sequence.Subblock) { s.Steps = append(dearest.Steps, costly(5, 1)) }},
		{"S9", "target that must not revert", func(s *sequence.Subblock) { s.Steps[1].MayRevert = false }},
	} {
		sub := opening()
		c.change(sub)
		_, err := sequence.DecodeSubblock(sub.Encode())
		require.ErrorIs(t, err, sequence.ErrMalformed, c.name)
		made = append(made, Vector{Type: "Subblock", Name: c.name, Encoding: sub.Encode(), Breaks: c.rule})
	}
	Require(t, "subblocks.json", made)
}

func TestSpecRoots(t *testing.T) {
	var made []Vector
	for _, c := range []struct {
		breaks, name string
		change       func(*sequence.Subblock)
	}{
		{"", "roots", func(*sequence.Subblock) {}},
		{"", "roots before Isthmus", func(s *sequence.Subblock) { s.Seals[0].WithdrawalsRoot = common.Hash{} }},
		{"S15", "roots in version 2", func(s *sequence.Subblock) { s.Version = 2 }},
		{"S15", "a deferred seal with a root", func(s *sequence.Subblock) { s.Seals[1].WithdrawalsRoot = hashOf("withdrawals") }},
	} {
		sub := sealing()
		sub.Version = 3
		sub.Seals[0].StateRoot = hashOf("state")
		sub.Seals[0].WithdrawalsRoot = hashOf("withdrawals")
		c.change(sub)
		v := Vector{Type: "Subblock", Name: c.name, Encoding: sub.Encode(), Breaks: c.breaks}
		read, err := sequence.DecodeSubblock(v.Encoding)
		if c.breaks == "" {
			require.NoError(t, err)
			v.Value = Fields(read)
			v.Derived = Values{"hash": read.Hash().Bytes()}
		} else {
			require.ErrorIs(t, err, sequence.ErrMalformed, c.name)
		}
		made = append(made, v)
	}
	Require(t, "roots3.json", made)
}
