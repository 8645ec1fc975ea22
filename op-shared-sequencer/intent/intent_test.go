package intent_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/common/math"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/signer/core/apitypes"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

func sample() *intent.Intent {
	return &intent.Intent{
		User: common.Address{1}, Payer: common.Address{2}, Chains: []uint64{902, 901}, Gas: 100_000, Fee: big.NewInt(3), Nonce: math.MaxBig256, Deadline: 5,
		Calls: []intent.Call{
			{ChainID: 901, To: common.Address{6}, Value: big.NewInt(7), Data: []byte{8}}, {ChainID: 902, To: common.Address{9}, Value: new(big.Int)},
		},
	}
}

func TestDigestIsEIP712(t *testing.T) {
	in := sample()
	fields := func(pairs ...string) (out []apitypes.Type) {
		for i := 0; i < len(pairs); i += 2 {
			out = append(out, apitypes.Type{Type: pairs[i], Name: pairs[i+1]})
		}
		return out
	}
	data := apitypes.TypedData{
		PrimaryType: "Intent",
		Types: apitypes.Types{
			"EIP712Domain": fields("string", "name", "string", "version", "uint256", "chainId", "address", "verifyingContract"),
			"Call":         fields("uint256", "chainId", "address", "to", "uint256", "value", "bytes", "data"),
			"Intent": fields("address", "user", "uint256[]", "chains", "Call[]", "calls", "uint256", "gas", "uint256", "fee", "address", "payer",
				"uint256", "nonce", "uint256", "deadline"),
		},
		Domain: apitypes.TypedDataDomain{Name: "SyncRouter", Version: "1", ChainId: math.NewHexOrDecimal256(902), VerifyingContract: intent.Router.Hex()},
	}
	text, err := json.Marshal(in)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &data.Message))
	want, _, err := apitypes.TypedDataAndHash(data)
	require.NoError(t, err)
	require.Equal(t, want, in.Digest().Bytes())
}

func TestCheck(t *testing.T) {
	calls := func(n int) func(*intent.Intent) {
		return func(in *intent.Intent) {
			for len(in.Calls) < n {
				in.Calls = append(in.Calls, in.Calls[0])
			}
		}
	}
	size := func(n int) func(*intent.Intent) {
		return func(in *intent.Intent) { in.Signature, in.PayerSignature = make([]byte, n-2), []byte{1} }
	}
	for _, tc := range []struct {
		change func(*intent.Intent)
		want   string // empty: it is valid
	}{
		{func(in *intent.Intent) { in.Chains = nil }, "0 chains, expected 1 to 4"},
		{func(in *intent.Intent) { in.Chains = []uint64{901, 902, 3, 4} }, ""},
		{func(in *intent.Intent) { in.Chains = []uint64{901, 902, 3, 4, 5} }, "5 chains, expected 1 to 4"},
		{func(in *intent.Intent) { in.Chains = []uint64{901, 902, 901} }, "expected each once"},
		{func(in *intent.Intent) { in.Chains = in.Chains[:1] }, "call 0 is on chain 901"},
		{func(in *intent.Intent) { in.Calls = nil }, "0 calls, expected 1 to 16"},
		{calls(16), ""},
		{calls(17), "17 calls, expected 1 to 16"},
		{func(in *intent.Intent) { in.Gas = intent.MinGas - 1 }, "49999, expected 50000 to 4500000"},
		{func(in *intent.Intent) { in.Gas = intent.MinGas }, ""},
		{func(in *intent.Intent) { in.Gas = intent.MaxGas }, ""},
		{func(in *intent.Intent) { in.Gas = intent.MaxGas + 1 }, "4500001, expected 50000 to 4500000"},
		{size(intent.MaxBytes), ""},
		{size(intent.MaxBytes + 1), "32769 bytes, expected at most 32768"},
		{func(in *intent.Intent) { in.Fee, in.Nonce, in.Calls[0].Value = nil, nil, nil }, ""},
		{func(in *intent.Intent) { in.Fee = big.NewInt(-1) }, "fee or nonce"},
		{func(in *intent.Intent) { in.Nonce = math.BigPow(2, 256) }, "fee or nonce"},
		{func(in *intent.Intent) { in.Calls[1].Value = math.BigPow(2, 256) }, "value of call 1"},
		{func(in *intent.Intent) { in.Payer, in.PayerSignature = in.User, []byte{1} }, "payer's signature"},
	} {
		in := sample()
		tc.change(in)
		if tc.want == "" {
			require.NoError(t, in.Check())
		} else {
			require.ErrorContains(t, in.Check(), tc.want)
		}
	}
}

func TestSign(t *testing.T) {
	key, err := crypto.ToECDSA(crypto.Keccak256([]byte("signer")))
	require.NoError(t, err)
	signer, in := crypto.PubkeyToAddress(key.PublicKey), sample()
	require.ErrorContains(t, in.Sign(key), "expected its user")

	in.User = signer
	require.NoError(t, in.Sign(key))
	require.False(t, in.SignedByPayer(), "its sponsor has not signed")
	in.User, in.Payer = in.Payer, in.User
	require.NoError(t, in.Sponsor(key, in.Fee))
	require.True(t, in.SignedByPayer())

	// The router refuses the other form of the same signature.
	s := new(big.Int).SetBytes(in.PayerSignature[32:64])
	s.Sub(crypto.S256().Params().N, s).FillBytes(in.PayerSignature[32:64])
	in.PayerSignature[64] ^= 27 ^ 28
	require.False(t, in.SignedByPayer())
}

func TestSponsorNamesTheMostThatItPays(t *testing.T) {
	key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("sponsor")))
	sponsor, in := crypto.PubkeyToAddress(key.PublicKey), sample()
	require.ErrorContains(t, in.Sponsor(key, in.Fee), "expected its payer")

	in.Payer = sponsor
	require.ErrorContains(t, in.Sign(key), "call Sponsor with a maxFee")
	require.ErrorContains(t, in.Sponsor(key, nil), "maxFee is nil")
	require.ErrorIs(t, in.Sponsor(key, big.NewInt(2)), intent.ErrFeeTooHigh)
	forged := *in
	forged.User = sponsor
	require.ErrorContains(t, forged.Sponsor(key, in.Fee), "as the user too")
	require.Empty(t, slices.Concat(in.Signature, in.PayerSignature, forged.Signature, forged.PayerSignature))

	require.NoError(t, in.Sponsor(key, big.NewInt(3)))
	require.True(t, in.SignedByPayer())
}

func TestSecondRouterIsTheDefault(t *testing.T) {
	key := crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("signer")))
	throughJSON := func(in *intent.Intent) *intent.Intent {
		text, err := json.Marshal(in)
		require.NoError(t, err)
		out := new(intent.Intent)
		require.NoError(t, json.Unmarshal(text, out))
		return out
	}
	for version, verifier := range []common.Address{intent.Entry, intent.Router, intent.Entry} {
		in := sample()
		in.Version, in.User = uint64(version), crypto.PubkeyToAddress(key.PublicKey)
		in.Payer = in.User
		for range 2 { // a signed intent keeps its router
			in = throughJSON(in)
			require.NoError(t, in.Sign(key))
			require.Equal(t, verifier, in.Verifier(), "version %d", version)
			require.NoError(t, in.Check())
			require.True(t, in.SignedByPayer())
		}
	}
	wire := sample()
	wire.Version = 1
	require.Error(t, wire.Check(), "an intent has one encoding")
}

func TestJSONInput(t *testing.T) {
	const user = `"user": "0x0100000000000000000000000000000000000000"`
	var in intent.Intent
	require.NoError(t, json.Unmarshal([]byte(`{`+user+`, "chains": [901, "0x386"], "fee": "12"}`), &in))
	require.Equal(t, intent.Intent{User: common.Address{1}, Payer: common.Address{1}, Chains: []uint64{901, 902}, Fee: big.NewInt(12), Nonce: new(big.Int)}, in)
	for text, want := range map[string]string{
		`{}`:                        "no user",
		`{` + user + `, "fees": 1}`: "fees",
		`{` + user + `, "calls": [{"chainId": 901}]}`: "expected chainId and to",
		`{` + user + `, "calls": [{"input": "0x"}]}`:  "input",
	} {
		require.ErrorContains(t, json.Unmarshal([]byte(text), &in), want)
	}
}

// requireSurvives passes a valid intent through both encodings.
// go-ethereum's own refusal comes after the conversion, and repeats the number.
func TestLongNumbersAreNotConverted(t *testing.T) {
	digits := strings.Repeat("9", 1<<16)
	for _, form := range []string{`{"fee":%s}`, `{"nonce":"%s"}`, `{"calls":[{"value":"0x%s"}]}`} {
		err := new(intent.Intent).UnmarshalJSON(fmt.Appendf(nil, form, digits))
		require.ErrorContains(t, err, "expected at most 256 bits")
		require.Less(t, len(err.Error()), 200)
	}
}

func requireSurvives(t *testing.T, in *intent.Intent) {
	if in.Check() != nil {
		return
	}
	in.SignedByPayer()
	encoded, err := rlp.EncodeToBytes(in)
	require.NoError(t, err)
	var decoded, parsed intent.Intent
	require.NoError(t, rlp.DecodeBytes(encoded, &decoded))
	text, err := json.Marshal(decoded)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &parsed))
	again, err := rlp.EncodeToBytes(&parsed)
	require.NoError(t, err)
	require.Equal(t, encoded, again)
	require.Equal(t, in.Digest(), parsed.Digest())
}

func FuzzIntent(f *testing.F) {
	in := sample()
	in.Signature, in.PayerSignature = []byte{1}, make([]byte, crypto.SignatureLength)
	for _, encode := range []func(any) ([]byte, error){json.Marshal, rlp.EncodeToBytes} {
		data, err := encode(in)
		require.NoError(f, err)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, decode := range []func([]byte, any) error{json.Unmarshal, rlp.DecodeBytes} {
			var in intent.Intent
			if decode(data, &in) == nil {
				requireSurvives(t, &in)
			}
		}
	})
}

func FuzzExplain(f *testing.F) {
	expired := append(crypto.Keccak256([]byte("Expired(uint256)"))[:4], common.Hash{31: 7}.Bytes()...)
	text, _ := intent.Explain(expired)
	require.Equal(f, "Expired: the deadline 7 has passed", text)
	f.Add(expired)
	f.Add(append(crypto.Keccak256([]byte("SendFailed(bytes)"))[:4], make([]byte, 64)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, ok := intent.Explain(data)
		require.Equal(t, ok, text != "", hexutil.Encode(data))
		require.Less(t, len(text), 400)
		require.NotContains(t, text, "%!")
	})
}
