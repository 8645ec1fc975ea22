package statuspage

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

type fakeIntents struct {
	*fakeSource
	in      *intent.Intent
	carrier []byte
}

func (f *fakeIntents) Intent(common.Hash) *intent.Intent { return f.in }

func (f *fakeIntents) Input(context.Context, bundlepool.ItemResult) ([]byte, error) {
	if f.carrier == nil {
		return nil, errors.New("not sealed")
	}
	return f.carrier, nil
}

func TestFindIntent(t *testing.T) {
	sender, target := common.Address{1}, common.Address{2}
	request := func(data ...byte) []byte { return slices.Concat([]byte{0}, sender[:], target[:], data) }
	in := &intent.Intent{User: sender, Chains: []uint64{901, 902}, Calls: []intent.Call{{ChainID: 901, To: target, Value: common.Big2, Data: []byte("<b>")}}}
	plan := synccall.Plan{Places: []synccall.Place{{Chain: 901}, {Chain: 902}}, Tape: []synccall.Hop{
		{Kind: synccall.Call, To: 1, Request: request(1)},
		{Kind: synccall.Read, To: 0, Request: request(2), Result: []byte{3}},
		{Kind: synccall.Return, To: 0, Result: []byte{4}},
		{Kind: synccall.Fail, To: 1, Request: request(), Result: bytes.Repeat([]byte{5}, 1000)},
	}}
	carrier, err := plan.Carrier(in, 0)
	require.NoError(t, err)
	items := []bundlepool.ItemResult{{Chain: chainA, Status: 1}}
	source := &fakeIntents{in: in, fakeSource: &fakeSource{bundles: map[common.Hash]bundlepool.Status{
		{1}: {State: bundlepool.Executed, Items: items},
		{2}: {State: bundlepool.Pending, Items: items},
	}}}
	find := func(hash common.Hash) *foundIntent {
		f, err := New(Config{}, source).search(t.Context(), hash)
		require.NoError(t, err)
		return f.Intent
	}
	signed := []call{{Kind: "call", Sender: sender, Chain: "901", To: target, Amount: "2", Data: "0x3c623e"}}
	require.Equal(t, &foundIntent{User: sender, Calls: signed}, find(common.Hash{1}), "before its block is sealed")

	source.carrier = carrier.Data
	require.Equal(t, []call{
		{Kind: "call", From: "901", Sender: sender, Chain: "902", To: target, Data: "0x01", Result: "0x04"},
		{Depth: 1, Kind: "read", From: "902", Sender: sender, Chain: "901", To: target, Data: "0x02", Result: "0x03"},
		{Kind: "call", From: "901", Sender: sender, Chain: "902", To: target, Data: "0x", Result: "0x" + string(bytes.Repeat([]byte("05"), maxShown)) + "…", Failed: true},
	}, find(common.Hash{1}).Tree)
	require.Nil(t, find(common.Hash{2}), "one that waits is not public")
}
