package synccall_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// sample has each kind of hop. It needs no contracts.
func sample() (*intent.Intent, *synccall.Plan) {
	data := []byte{1, 2, 3, 4}
	in := unsigned(raw(a, data), raw(b, data), raw(c, data))
	paid := step{kind: opPay, to: b, token: token, amount: 5, data: data}
	return in, &synccall.Plan{
		Digest: in.Digest(), Time: 7, Gas: 50_000, Places: []synccall.Place{{Chain: chainA, Number: 1}, {Chain: chainB, LogIndex: 2}, {Chain: chainC}},
		Tape: []synccall.Hop{
			{Kind: synccall.Fail, To: 1, Request: request(a.Address, raw(b, data)), Result: data},
			{Kind: synccall.Read, Depth: 1, To: 2, Request: request(b.Address, raw(c, data)), Result: data},
			{Kind: synccall.Call, To: 1, LogIndex: 3, Request: parcelRequest(a.Address, paid)},
			{Kind: synccall.ReadFail, Request: request(b.Address, raw(a, data))},
			{Kind: synccall.Return, Result: data},
		},
	}
}

func TestSources(t *testing.T) {
	_, p := sample()
	require.Equal(t, []uint8{0, 1, 0, 1, 1}, must(p.Sources()))
	for name, change := range map[string]func(*synccall.Plan){
		"no places":           func(p *synccall.Plan) { p.Places = nil },
		"five places":         func(p *synccall.Plan) { p.Places = make([]synccall.Place, 5) },
		"unknown kind":        func(p *synccall.Plan) { p.Tape[0].Kind = synccall.Unanswered + 1 },
		"unknown place":       func(p *synccall.Plan) { p.Tape[1].To = 3 },
		"to itself":           func(p *synccall.Plan) { p.Tape[0].To = 0 },
		"to a waiting chain":  func(p *synccall.Plan) { p.Tape[1].To = 0 },
		"too deep":            func(p *synccall.Plan) { p.Tape[1].Depth = 2 },
		"a write in a proof":  func(p *synccall.Plan) { p.Tape[1].Kind = synccall.Call },
		"return to another":   func(p *synccall.Plan) { p.Tape[4].To = 2 },
		"return with no call": func(p *synccall.Plan) { p.Tape = p.Tape[4:] },
	} {
		_, p := sample()
		change(p)
		_, err := synccall.DecodePlan(p.Encode())
		require.ErrorIs(t, err, synccall.ErrMalformed, name)
	}
}

func FuzzDecodePlan(f *testing.F) {
	in, p := sample()
	f.Add(p.Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := synccall.DecodePlan(data)
		if err != nil {
			require.ErrorIs(t, err, synccall.ErrMalformed)
			return
		}
		require.Equal(t, data, p.Encode())
		for place := range p.Places {
			if call, err := p.Carrier(in, place); err == nil {
				require.Equal(t, data, must(synccall.PlanOf(call.Data)).Encode())
			}
		}
	})
}

func FuzzPlanOf(f *testing.F) {
	in, p := sample()
	f.Add(must(p.Carrier(in, 0)).Data)
	f.Add(must(p.Carrier(in, 1)).Data)
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := synccall.PlanOf(data)
		if err != nil {
			require.ErrorIs(t, err, synccall.ErrMalformed)
			return
		}
		require.Contains(t, string(data), string(p.Encode()))
	})
}

func FuzzDecodeRequest(f *testing.F) {
	_, p := sample()
	for _, h := range p.Tape {
		f.Add(h.Request)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		q, err := synccall.First.DecodeRequest(data)
		if err != nil {
			require.ErrorIs(t, err, synccall.ErrMalformed)
			return
		}
		var parcel []byte
		if p := q.Parcel; p != nil {
			parcel = slices.Concat(p.Token[:], common.BigToHash(p.Amount).Bytes(), p.Nonce[:])
		}
		require.Equal(t, data[1:], slices.Concat(q.Sender[:], q.Target[:], parcel, q.Data))
	})
}

// Contracts choose what a trace has. Merge must end, with at most one tree for each call.
func FuzzMerge(f *testing.F) {
	in, p := sample()
	data := in.Calls[0].Data
	served := func(from common.Address, to actor, calls ...client.Frame) client.Frame {
		made := client.Frame{From: from, To: to.Address, Input: data, Calls: calls}
		return client.Frame{From: intent.Router, Input: crypto.Keccak256([]byte("SyncProxy.forward"))[:4], Calls: []client.Frame{{Calls: []client.Frame{made}}}}
	}
	asks := func(from, to actor) client.Frame {
		return client.Frame{From: from.Address, To: to.proxy(), Input: data}
	}
	// Each of these asks the other, without end.
	circle := map[uint64]*client.Frame{
		chainA: {Calls: []client.Frame{served(intent.ProxyOf(chainA, user.Addr), a, asks(a, b)), served(b.proxy(), a, asks(a, b), asks(a, b))}},
		chainB: {Calls: []client.Frame{served(a.proxy(), b, asks(b, a), asks(b, a))}},
	}
	require.Len(f, synccall.Merge(in, p, circle), 1)
	f.Add(must(json.Marshal(circle)), []byte{})
	f.Add(must(json.Marshal(circle)), append(crypto.Keccak256([]byte("tryCall(uint256,address,bytes)"))[:4], make([]byte, 128)...))
	f.Fuzz(func(t *testing.T, text, input []byte) {
		var traces map[uint64]client.Frame
		if json.Unmarshal(text, &traces) != nil {
			return
		}
		carriers := map[uint64]*client.Frame{}
		for chain, f := range traces {
			f.Calls = append(f.Calls, served(intent.ProxyOf(chainA, user.Addr), b, client.Frame{To: intent.Router, Input: input}))
			carriers[chain] = &f
		}
		require.LessOrEqual(t, len(synccall.Merge(in, p, carriers)), len(in.Calls))
	})
}
