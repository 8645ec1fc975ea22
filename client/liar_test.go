package client

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

type object = map[string]any

var (
	signerKey = crypto.ToECDSAUnsafe(common.Hash{1}.Bytes())
	signer    = crypto.PubkeyToAddress(signerKey.PublicKey)
)

func publicKey(secret uint64) string { return hexutil.Encode(p256.Base(p256.Int(secret)).Bytes()) }

// truth has the answers of an honest operator and its gateway.
func truth() object {
	now := hexutil.EncodeUint64(uint64(time.Now().Unix()))
	return object{
		"sharedseq_simulateIntent": object{"success": true, "slot": now, "chains": []string{"0x385", "0x386"}, "gas": "0x186a0", "fee": "0x3e8"},
		"sharedseq_protocol":       object{"version": "0x4"},
		"sharedseq_status":         object{"slot": now, "slotSeconds": "0x1"},
		"sharedseq_encryptionKey":  object{"epoch": "0x1", "publicKey": publicKey(7), "slot": now, "slotSeconds": "0x1", "protocol": "0x4"},
		"eth_chainId":              "0x385",
		"eth_getCode":              "0x00",
		"eth_getTransactionCount":  "0x0",
		"eth_estimateGas":          "0x186a0",
		"eth_maxPriorityFeePerGas": "0x3e8",
		"eth_gasPrice":             "0x7d0",
	}
}

// operatorOf serves answers by their methods.
func operatorOf(t *testing.T, answers object) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		_ = json.NewDecoder(r.Body).Decode(&call)
		reply := object{"jsonrpc": "2.0", "id": call.ID, "error": object{"code": -32601, "message": "no such method"}}
		if result, ok := answers[call.Method]; ok {
			reply = object{"jsonrpc": "2.0", "id": call.ID, "result": result}
		}
		_ = json.NewEncoder(w).Encode(reply)
	}))
	t.Cleanup(server.Close)
	c, err := Dial(t.Context(), server.URL)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// variants returns copies of a value that are false in one place each, by that place.
func variants(rng *rand.Rand, value any) map[string]any {
	lies := map[string]any{}
	switch v := value.(type) {
	case object:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			without := maps.Clone(v)
			delete(without, name)
			lies[" no "+name] = without
			for place, lie := range variants(rng, v[name]) {
				with := maps.Clone(v)
				with[name] = lie
				lies[" "+name+place] = with
			}
		}
	case []string:
		lies[" reversed"] = []string{v[1], v[0]}
	case string:
		number, err := hexutil.DecodeUint64(v)
		if err != nil {
			return map[string]any{" of its own": publicKey(2 + rng.Uint64N(4))}
		}
		for _, lie := range []uint64{rng.Uint64N(number/2 + 1), number + rng.Uint64N(600), number + 365*86_400, 1e18, rng.Uint64() >> rng.UintN(64)} {
			lies[fmt.Sprint(" ", lie)] = hexutil.EncodeUint64(lie)
		}
	}
	return lies
}

// within requires that a last slot is at most so many seconds away, but for the allowance for clocks.
func within(t *testing.T, lastSlot, seconds uint64) {
	require.LessOrEqual(t, lastSlot, uint64(time.Now().Unix())+mostEarly+seconds)
}

// signings each sign something with the default options, and judge the signature if there is one.
var signings = map[string]func(ctx context.Context, t *testing.T, operator, honest *Client) error{
	"intent": func(ctx context.Context, t *testing.T, operator, _ *Client) error {
		in := &intent.Intent{User: signer, Calls: []intent.Call{{ChainID: 901}}}
		if _, err := operator.PrepareIntent(ctx, in); err != nil {
			return err
		}
		if err := in.Sign(signerKey); err != nil {
			return err
		}
		require.NoError(t, in.CheckFee(big.NewInt(5e15)))
		within(t, in.Deadline, intentSeconds)
		require.EqualValues(t, 901, in.Chains[0], "the home chain")
		require.Equal(t, intent.Entry, in.Verifier())
		return nil
	},
	"bundle": func(ctx context.Context, t *testing.T, operator, _ *Client) error {
		tx := types.NewTx(&types.DynamicFeeTx{ChainID: big.NewInt(901), Gas: 21_000})
		bundle := &BundleArgs{MaxSlots: new(hexutil.Uint64(2)), Items: []ItemArgs{Unsigned(901, tx, KeySigner(signerKey))}}
		if _, err := operator.SignBundle(ctx, bundle, MarkOptions{}); err != nil {
			require.Empty(t, bundle.Items[0].Tx)
			return err
		}
		require.True(t, mark.In(bundle.Items[0].Tx))
		within(t, uint64(*bundle.ExpirySlot), longestSlot)
		return nil
	},
	"envelope": func(ctx context.Context, t *testing.T, operator, honest *Client) error {
		key, err := operator.EncryptionKey(ctx)
		if err != nil {
			return err
		}
		other, err := honest.EncryptionKey(ctx)
		require.NoError(t, err)
		_ = key.Compare(other) // even a program that ignores this is safe
		sealed, err := key.Encrypt(BundleArgs{Items: []ItemArgs{RelayStep(901)}}, signerKey, 0)
		if err != nil {
			return err
		}
		require.Equal(t, other.PublicKey, key.PublicKey)
		e, err := envelope.Decode(sealed)
		require.NoError(t, err)
		within(t, e.Expiry, defaultSlots*longestSlot)
		return nil
	},
	"setup": func(ctx context.Context, t *testing.T, operator, _ *Client) error {
		tx, err := AccountSetup{Payer: KeySigner(signerKey), User: signerKey}.Transaction(ctx, ethclient.NewClient(operator.rpc))
		if err != nil {
			return err
		}
		require.LessOrEqual(t, new(big.Int).Mul(tx.GasTipCap(), new(big.Int).SetUint64(tx.Gas())).Cmp(big.NewInt(5e15)), 0)
		return nil
	},
}

func TestOperatorThatLiesInEachAnswer(t *testing.T) {
	honest := operatorOf(t, truth())
	for name, sign := range signings {
		require.NoError(t, sign(t.Context(), t, operatorOf(t, truth()), honest), name)
	}
	for _, seed := range testflags.Seeds(3) {
		for place, answers := range variants(rand.New(rand.NewPCG(uint64(seed), 0)), truth()) {
			t.Run(fmt.Sprint("seed ", seed, place), func(t *testing.T) {
				liar := operatorOf(t, answers.(object))
				for _, sign := range signings {
					_ = sign(t.Context(), t, liar, honest) // it may refuse
				}
			})
		}
	}
}

func TestRefusalsNameTheRemedy(t *testing.T) {
	ctx := t.Context()
	claiming := func(method, member string, value any) *Client {
		answers := truth()
		answers[method].(object)[member] = value
		return operatorOf(t, answers)
	}
	draft := func() *intent.Intent { return &intent.Intent{User: signer, Calls: []intent.Call{{ChainID: 901}}} }

	_, err := claiming("sharedseq_simulateIntent", "fee", hexutil.Uint64(DefaultMaxFee)).PrepareIntent(ctx, draft())
	require.NoError(t, err)
	greedy, in := claiming("sharedseq_simulateIntent", "fee", hexutil.Uint64(DefaultMaxFee+1)), draft()
	_, err = greedy.PrepareIntent(ctx, in)
	require.ErrorIs(t, err, intent.ErrFeeTooHigh)
	require.ErrorContains(t, err, "PrepareIntentUpTo")
	require.Equal(t, draft(), in)
	_, err = greedy.PrepareIntentUpTo(ctx, in, big.NewInt(DefaultMaxFee+1))
	require.NoError(t, err)

	ahead := claiming("sharedseq_simulateIntent", "slot", hexutil.Uint64(time.Now().AddDate(1, 0, 0).Unix()))
	_, err = ahead.PrepareIntent(ctx, draft())
	require.ErrorContains(t, err, "give the intent a deadline")
	in = draft()
	in.Version, in.Deadline = 1, 9
	_, err = ahead.PrepareIntent(ctx, in)
	require.NoError(t, err)
	require.NoError(t, in.Sign(signerKey))
	require.Equal(t, intent.Router, in.Verifier())

	old, bundle := claiming("sharedseq_protocol", "version", "0x2"), &BundleArgs{Items: []ItemArgs{RelayStep(901)}}
	_, err = old.SignBundle(ctx, bundle, MarkOptions{})
	require.ErrorContains(t, err, "MarkOptions.Off")
	_, err = old.SignBundle(ctx, bundle, MarkOptions{Off: true})
	require.NoError(t, err)

	key, err := old.EncryptionKey(ctx)
	require.NoError(t, err)
	again, err := old.EncryptionKey(ctx)
	require.NoError(t, err)
	require.ErrorContains(t, key.Compare(again), "from one operator")
	_, err = key.Encrypt(*bundle, signerKey, 0)
	require.ErrorContains(t, err, "Compare with another operator's key, or TrustOperator")
	key.TrustOperator()
	_, err = key.Encrypt(*bundle, signerKey, 0)
	require.NoError(t, err)
}
