package certify

import (
	"encoding/json"
	"math/big"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/trie"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/vectors"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// receiptsOf returns a block's receipts: a deposit's, then typed and legacy ones in turn. Those of chain 902 revert.
func receiptsOf(b *client.AgreedBlock) (list types.Receipts, _ error) {
	for i := range uint64(b.Transactions) {
		r := &types.Receipt{Type: uint8(i % 2 * types.DynamicFeeTxType), CumulativeGasUsed: i + 1}
		if b.ChainID == 901 {
			r.Status = types.ReceiptStatusSuccessful
			r.Logs = []*types.Log{{Address: common.Address{0xa}, Topics: []common.Hash{{0x70}, {byte(i)}}, Data: []byte("data")}}
		}
		if i == 0 {
			r.Type = types.DepositTxType
			r.DepositNonce = new(uint64(5))
			r.DepositReceiptVersion = new(types.CanyonDepositReceiptVersion)
		}
		list = append(list, r)
	}
	return list, nil
}

// executed is slotOf with the roots of receiptsOf.
func executed(slot sequence.Slot, plain int) []*sequence.Subblock {
	subs := slotOf(slot, plain)
	for _, sub := range subs {
		for i, r := range sub.Results {
			list, _ := receiptsOf(&client.AgreedBlock{ChainID: hexutil.Uint64(r.Chain), Transactions: hexutil.Uint64(r.Transactions)})
			sub.Results[i].ReceiptsRoot = types.DeriveSha(list, trie.NewStackTrie(nil))
		}
	}
	return subs
}

// Indexes from 128 on have longer keys, which make extension nodes.
func TestEveryReceiptIsProven(t *testing.T) {
	h, subs := &history{set: setOf(1)}, executed(1, 130)
	h.agree(subs[0], nil)
	s := &h.agree(subs[1], nil).Statement
	proofs, err := Prove(s, subs, client.CertificateArgs{BundleHash: new(common.Hash)}, receiptsOf)
	require.NoError(t, err)
	require.Len(t, proofs, 132)
	for _, p := range proofs {
		r, err := s.Receipt(&p)
		require.NoError(t, err)
		require.Equal(t, p.ChainID == 901, r.Success)
		if r.Success {
			require.Equal(t, []client.ProvenLog{{Address: common.Address{0xa}, Topics: []common.Hash{{0x70}, {byte(p.Index)}}, Data: []byte("data")}}, r.Logs)
		}
		p.Nodes = proofs[(p.Index+1)%131].Nodes
		_, err = s.Receipt(&p)
		require.ErrorIs(t, err, client.ErrUnproven, "another transaction's receipt")
	}
	_, err = Prove(s, subs, client.CertificateArgs{BundleHash: &testBundle}, func(*client.AgreedBlock) (types.Receipts, error) { return nil, nil })
	require.ErrorContains(t, err, "agreed is")
}

// The vectors are answers about a bundle after two changes of the set, and what a lying node could make of them.
func TestSpecCertificates(t *testing.T) {
	h := &history{set: setOf(1, 1, 1, 1)}
	var all []client.Certificate
	var subs []*sequence.Subblock
	for slot, after := range [][]uint64{{1, 1, 1, 1, 1}, {0, 1, 1, 1, 1, 2}, {0, 1, 1, 1, 1, 2}} {
		subs = executed(sequence.Slot(100+slot), 1)
		all = append(all, *certificateOf(t, h.agree(subs[0], nil)), *certificateOf(t, h.agree(subs[1], setOf(after...))))
	}
	args := client.CertificateArgs{BundleHash: &testBundle}
	proofs, err := Prove(&all[5].Statement, subs, args, receiptsOf)
	require.NoError(t, err)
	honest, err := json.Marshal(client.Certified{Certificate: all[5], HandOvers: []client.Certificate{all[1], all[3]}, Receipts: proofs})
	require.NoError(t, err)

	var made []vectors.Vector
	// Most vectors trust the last signers and have one receipt, which keeps them short.
	add := func(name, breaks string, since int, lie func(*client.Certified)) {
		a := new(client.Certified)
		require.NoError(t, json.Unmarshal(honest, a))
		trust := all[2*since].Signers.Trust(testSet)
		a.HandOvers = a.HandOvers[since:]
		if breaks != "" {
			a.Receipts = a.Receipts[1:]
		}
		lie(a)
		v := vectors.Vector{Type: "Certified", Name: name, Breaks: breaks, Given: vectors.Values{
			"set": testSet[:], "epoch": {byte(trust.Epoch)}, "signers": trust.Signers[:], "bundle": testBundle[:],
		}}
		v.Encoding, err = rlp.EncodeToBytes(a)
		require.NoError(t, err)
		got, err := trust.Verify(args, a)
		if breaks == "" {
			require.NoError(t, err, name)
			v.Derived = vectors.Values{"digest": got.Statement.Digest().Bytes(), "signers": got.Trust.Signers[:], "statuses": {1, 0}}
			require.Equal(t, []bool{true, false}, []bool{got.Receipts[0].Success, got.Receipts[1].Success})
		} else {
			require.ErrorIs(t, err, client.ErrUnproven, name)
		}
		made = append(made, v)
	}
	add("a bundle after two hand-overs", "", 0, func(*client.Certified) {})
	add("a skipped hand-over", "C1", 0, func(a *client.Certified) { a.HandOvers = a.HandOvers[1:] })
	add("no hand-over", "C1", 1, func(a *client.Certified) { a.HandOvers = nil })
	add("retired signers", "C1", 2, func(a *client.Certified) { a.Certificate = all[3] })
	add("more power for a signer", "C1", 2, func(a *client.Certified) { a.Certificate.Signers.Members[0].Power = 100 })
	add("of another set", "C1", 2, func(a *client.Certified) {
		other := *h.state
		other.Statement.Set[0]++
		a.Certificate = *certificateOf(t, &other)
	})
	add("another height", "C2", 2, func(a *client.Certified) { a.Certificate.Statement.Height++ })
	add("a signer twice", "C2", 2, func(a *client.Certified) { a.Certificate.Signatures[1] = a.Certificate.Signatures[0] })
	add("signatures out of order", "C2", 2, func(a *client.Certified) { slices.Reverse(a.Certificate.Signatures) })
	add("a hand-over to others", "C2", 1, func(a *client.Certified) { a.HandOvers[0].Statement.Next[0]++ })
	add("s in the upper half", "SIG", 2, func(a *client.Certified) {
		signature := a.Certificate.Signatures[0]
		new(big.Int).Sub(crypto.S256().Params().N, new(big.Int).SetBytes(signature[32:64])).FillBytes(signature[32:64])
		signature[64] = 27 + 28 - signature[64]
	})
	add("too little power", "C3", 2, func(a *client.Certified) { a.Certificate.Signatures = a.Certificate.Signatures[1:] })
	add("a hand-over that changes nothing", "C4", 2, func(a *client.Certified) { a.HandOvers = all[4:5] })
	add("an open block", "C5", 2, func(a *client.Certified) { a.Certificate = all[4] })
	add("another transaction", "C6", 2, func(a *client.Certified) { a.Receipts[0].TxHash[0]++ })
	add("the receipt of another chain", "C7", 2, func(a *client.Certified) { a.Receipts[0].Nodes = proofs[0].Nodes })
	add("a forged receipt", "C7", 2, func(a *client.Certified) {
		leaf := a.Receipts[0].Nodes[len(a.Receipts[0].Nodes)-1]
		leaf[len(leaf)-2]++
	})
	vectors.Require(t, "certificates2.json", made)
}

func TestAnswersToOtherQuestions(t *testing.T) {
	v := vectors.First(t, "certificates2.json", "Certified")
	var a client.Certified
	require.NoError(t, rlp.DecodeBytes(v.Encoding, &a))
	trust := a.HandOvers[0].Signers.Trust(testSet)
	bare, twice := a, a
	bare.Receipts = nil
	twice.Receipts = slices.Repeat(a.Receipts, 2)
	for name, tt := range map[string]struct {
		args   client.CertificateArgs
		answer *client.Certified
	}{
		"height":      {client.CertificateArgs{Height: new(hexutil.Uint64(5))}, &bare},
		"slot":        {client.CertificateArgs{Slot: new(hexutil.Uint64(101))}, &bare},
		"bundle":      {client.CertificateArgs{BundleHash: &common.Hash{1}}, &a},
		"transaction": {client.CertificateArgs{TxHash: &a.Receipts[0].TxHash, ChainID: new(hexutil.Uint64(902))}, &a},
		"no receipt":  {client.CertificateArgs{BundleHash: &testBundle}, &bare},
		"twice":       {client.CertificateArgs{BundleHash: &testBundle}, &twice},
	} {
		_, err := trust.Verify(tt.args, tt.answer)
		require.ErrorIs(t, err, client.ErrUnproven, name)
	}
}
