package rpc

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"reflect"
	"regexp"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// call calls a method with params of any form.
func (e *env) call(ctx context.Context, result any, method string, params ...any) error {
	raw, err := client.Call[json.RawMessage](ctx, e.client.base, method, params...)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(*raw, result)
}

// populate gives every field below a value something else than zero, and than the other fields.
func populate(v reflect.Value, n *uint64) {
	*n++
	switch p := v.Addr().Interface().(type) {
	case *hexutil.Big:
		p.ToInt().SetUint64(*n)
		return
	case *big.Int:
		p.SetUint64(*n)
		return
	case *eth.ChainID:
		*p = eth.ChainIDFromUInt64(*n)
		return
	case *client.Frame: // it contains itself, and both packages have the one type
		*p = client.Frame{Gas: hexutil.Uint64(*n), Input: hexutil.Bytes{1}}
		return
	case *operators.Kind:
		*p = operators.SetPower
		return
	case *types.KnownAccounts:
		*p = types.KnownAccounts{{2}: {StorageRoot: &common.Hash{3}}, {1}: {StorageSlots: map[common.Hash]common.Hash{{6}: {7}, {4}: {5}}}}
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem(), n)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				populate(v.Field(i), n)
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			populate(v.Index(i), n)
		}
	case reflect.String:
		v.SetString(fmt.Sprint(*n))
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(*n).Convert(v.Type()))
	}
}

func sameWireForm[Node, Client any](t *testing.T) {
	t.Run(reflect.TypeFor[Node]().Name(), func(t *testing.T) {
		tags := func(typ reflect.Type) (out []string) {
			for f := range typ.Fields() {
				out = append(out, f.Name+" "+string(f.Tag))
			}
			return out
		}
		require.Equal(t, tags(reflect.TypeFor[Node]()), tags(reflect.TypeFor[Client]()), "packages rpc and client need the same fields")

		var full Node
		populate(reflect.ValueOf(&full).Elem(), new(uint64))
		want, err := json.Marshal(full)
		require.NoError(t, err)
		for _, into := range []any{new(Client), new(Node)} {
			require.NoError(t, json.Unmarshal(want, into))
			got, err := json.Marshal(into)
			require.NoError(t, err)
			require.JSONEq(t, string(want), string(got), "%T", into)
		}
	})
}

// The types that package client has a second time are the same on the wire.
func TestSameWireForm(t *testing.T) {
	sameWireForm[BundleArgs, client.BundleArgs](t)
	sameWireForm[ConditionArgs, client.ConditionArgs](t)
	sameWireForm[Bundle, client.Bundle](t)
	sameWireForm[BundleStatus, client.BundleStatus](t)
	sameWireForm[Simulation, client.Simulation](t)
	sameWireForm[Item, client.Item](t)
	sameWireForm[Message, client.Message](t)
	sameWireForm[Operators, client.Operators](t)
	sameWireForm[OperatorInfo, client.OperatorInfo](t)
	sameWireForm[PendingChange, client.PendingChange](t)
	sameWireForm[Change, client.Change](t)
	sameWireForm[Evidence, client.Evidence](t)
	sameWireForm[SubblockEvidence, client.SubblockEvidence](t)
}

func TestSameStates(t *testing.T) {
	states := func(file string) (out []string) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(`State = "(\w+)"`).FindAllSubmatch(text, -1) {
			out = append(out, string(m[1]))
		}
		require.NotEmpty(t, out, file)
		return out
	}
	want := states("../bundlepool/status.go")
	require.ElementsMatch(t, want, states("../../client/outcome.go"))
	for _, s := range want {
		require.Equal(t, bundlepool.State(s).Final(), client.State(s).Final(), s)
	}
}

// Operators hash and verify what package client hashes and signs.
func TestSameHashAndTexts(t *testing.T) {
	var full BundleArgs
	populate(reflect.ValueOf(&full).Elem(), new(uint64))
	in := toClient(&full)
	require.Equal(t, full, fromClient(&in))
	_, err := in.Hash()
	require.ErrorContains(t, err, "expected expirySlot, and no maxSlots")
	_, err = new(client.BundleArgs).ReplacementText()
	require.ErrorContains(t, err, "no replacementId")

	in.MaxSlots, in.Items[0].Relay, in.Items[1].Tx = nil, false, nil
	in.Items[0].MayRevert, in.Items[1].Logs = false, nil
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	text, err := in.ReplacementText()
	require.NoError(t, err)
	in.ReplacementSignature, err = client.SignText(text, key)
	require.NoError(t, err)
	hash, err := in.Hash()
	require.NoError(t, err)

	full = fromClient(&in)
	b, err := full.bundle(now, &Config{})
	require.NoError(t, err)
	require.Equal(t, hash, b.Hash())
	owner, err := b.Owner()
	require.NoError(t, err)
	require.Equal(t, crypto.PubkeyToAddress(key.PublicKey), owner)
	require.Equal(t, bundlepool.CancelText(hash), client.CancelText(hash))

	// RLP has no names: each value has to arrive in its own field.
	members := func(v any) (out map[string]any) {
		data, err := json.Marshal(v)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(data, &out))
		return out
	}
	require.Subset(t, members(NewBundle(b)), members(in))
}
