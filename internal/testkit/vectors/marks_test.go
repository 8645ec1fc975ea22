package vectors

import (
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/holiman/uint256"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// unsignedOf has a transaction of each type that can be marked.
func unsignedOf(chain uint64) []*types.Transaction {
	to, id, fee := addressOf("shop"), new(big.Int).SetUint64(chain), big.NewInt(1e9)
	list := types.AccessList{{Address: to, StorageKeys: []common.Hash{hashOf("slot")}}}
	authorization := must(types.SignSetCode(keyOf("bob"), types.SetCodeAuthorization{Address: to}))
	return []*types.Transaction{
		types.NewTx(&types.AccessListTx{ChainID: id, GasPrice: fee, Gas: 60_000, Data: []byte{0x00}}),
		types.NewTx(&types.DynamicFeeTx{ChainID: id, Nonce: 1, GasFeeCap: fee, Gas: 30_000, To: &to, Value: big.NewInt(5), AccessList: list}),
		types.NewTx(&types.SetCodeTx{
			ChainID: uint256.NewInt(chain), Nonce: 2, GasFeeCap: uint256.NewInt(1e9), Gas: 60_000, To: to, AuthList: []types.SetCodeAuthorization{authorization},
		}),
	}
}

// byClient has the Go client mark and sign a bundle, and returns it as operators read it.
func byClient(t require.TestingT, a *client.BundleArgs, envelope common.Address) *sequence.Bundle {
	_, err := a.Sign(client.MarkOptions{Owner: addressOf("alice"), Envelope: envelope})
	require.NoError(t, err)
	if a.ReplacementID != nil {
		a.ReplacementSignature = must(client.SignText(must(a.ReplacementText()), keyOf("alice")))
	}
	return must(sequence.DecodeBundle(must(a.Encode())))
}

func markedArgs() *client.BundleArgs {
	legacy := types.MustSignNewTx(keyOf("bob"), types.NewEIP155Signer(big.NewInt(901)), &types.LegacyTx{GasPrice: big.NewInt(1), Gas: 60_000})
	a := &client.BundleArgs{ExpirySlot: new(hexutil.Uint64(1_800_000_000)), Items: []client.ItemArgs{
		client.Transaction(901, must(legacy.MarshalBinary())), client.RelayStep(902),
	}}
	for _, tx := range unsignedOf(902) {
		a.Items = append(a.Items, client.Unsigned(902, tx, client.KeySigner(keyOf("alice"))))
	}
	a.Items[3].MayRevert = true
	return a
}

func TestSpecMarks(t *testing.T) {
	require.Equal(t, "0x7c623474319A78C2fBD4e9E0231109b8CB3fD6a2", mark.Address.Hex())
	var made []Vector
	add := func(name, breaks string, b *sequence.Bundle, envelope common.Address) {
		e := must(bundlepool.Valid(b))
		require.Equal(t, breaks == "", e.CheckMarks(envelope) == nil, name)
		v := Vector{Type: "marked bundle", Name: name, Encoding: b.Encode(), Given: Values{"envelope": envelope[:]}, Breaks: breaks}
		if breaks == "" {
			v.Derived = Values{"digest": mark.Of(e.Transactions[2]).Bytes()}
		}
		made = append(made, v)
	}
	var none common.Address
	alice := addressOf("alice")
	add("each type of transaction", "", byClient(t, markedArgs(), none), none)
	add("for an envelope", "", byClient(t, markedArgs(), alice), alice)
	add("plain marks in an envelope", "", byClient(t, markedArgs(), none), alice)
	add("outside of its envelope", "M", byClient(t, markedArgs(), alice), none)
	add("in another's envelope", "M", byClient(t, markedArgs(), alice), addressOf("bob"))

	a := markedArgs()
	a.ReplacementID, a.FirstSlot = new(hashOf("replacement")), new(hexutil.Uint64(7))
	a.Items[2].Logs = []client.RequiredLog{{Address: &alice}}
	b := byClient(t, a, none)
	add("with terms and an owner", "", b, none)
	require.NoError(t, b.Sign(keyOf("bob")))
	add("with another owner", "M", b, none)

	b = byClient(t, markedArgs(), none)
	tx := must(bundlepool.Valid(b)).Transactions[2]
	twice := &types.AccessListTx{ChainID: tx.ChainId(), GasPrice: tx.GasPrice(), Gas: tx.Gas(), Data: tx.Data(), AccessList: slices.Repeat(tx.AccessList(), 2)}
	b.Items[2].Transaction = must(types.MustSignNewTx(keyOf("alice"), types.LatestSignerForChainID(tx.ChainId()), twice).MarshalBinary())
	add("marked twice", "M", b, none)
	Require(t, "marks3.json", made)
}

// Whoever changes a byte of a marked bundle, and keeps one of its marks, has a bundle that no operator takes.
func FuzzMarkedBundle(f *testing.F) {
	a := markedArgs()
	a.FirstSlot = new(hexutil.Uint64(7))
	b := byClient(f, a, common.Address{})
	encoded := b.Encode()
	for i := range encoded {
		f.Add(uint(i), byte(1))
	}
	f.Fuzz(func(t *testing.T, at uint, flip byte) {
		changed := slices.Clone(encoded)
		changed[at%uint(len(changed))] ^= flip
		other, err := sequence.DecodeBundle(changed)
		if err != nil {
			return
		}
		if e, err := bundlepool.Valid(other); err == nil && len(e.Marked()) > 0 {
			require.Equal(t, flip == 0, e.CheckMarks(common.Address{}) == nil)
		}
	})
}

func TestClientSaysWhatIsUnmarked(t *testing.T) {
	key := client.KeySigner(keyOf("alice"))
	dropping := client.TxSigner{Address: key.Address, Sign: func(tx *types.Transaction) (*types.Transaction, error) {
		return key.Sign(types.NewTx(&types.AccessListTx{ChainID: tx.ChainId(), GasPrice: tx.GasPrice(), Gas: tx.Gas(), Data: tx.Data()}))
	}}
	a := markedArgs()
	a.Items[2] = client.Unsigned(902, unsignedOf(902)[0], dropping)
	_, err := a.Hash()
	require.ErrorContains(t, err, "item 2 is not signed")
	unmarked, err := a.Sign(client.MarkOptions{})
	require.NoError(t, err)
	require.Len(t, unmarked, 2)
	require.Contains(t, unmarked[0].Reason, "signed before")
	require.Contains(t, unmarked[1].Reason, "signer has dropped")
	e := must(bundlepool.Valid(must(sequence.DecodeBundle(must(a.Encode())))))
	require.NoError(t, e.CheckMarks(common.Address{}), "the others' marks hold")
	require.Equal(t, []int{3, 4}, e.Marked())
	require.Equal(t, 30_000+client.MarkGas, e.Transactions[3].Gas())

	a = markedArgs()
	require.Len(t, must(a.Sign(client.MarkOptions{Off: true})), 4)
	a = markedArgs()
	a.ReplacementID = new(hashOf("replacement"))
	_, err = a.Sign(client.MarkOptions{})
	require.ErrorContains(t, err, "set Owner")

	a = markedArgs()
	byClient(t, a, addressOf("alice"))
	var encryption client.EncryptionKey
	encryption.TrustOperator()
	_, err = encryption.Encrypt(*a, keyOf("bob"), 0)
	require.ErrorContains(t, err, "item 2 is marked for another bundle, or for another sender's envelope")
}
