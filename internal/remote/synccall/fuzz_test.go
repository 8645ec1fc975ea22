package synccall_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// sample has each kind of hop. It needs no contracts.
func (y way) sample() (*intent.Intent, *synccall.Plan) {
	data := []byte{1, 2, 3, 4}
	in := unsigned(raw(a, data), raw(b, data), raw(c, data))
	in.Version = y.version()
	paid := step{kind: opPay, to: b, token: token, amount: 5, data: data}
	return in, &synccall.Plan{
		Router: y.router(), Digest: in.Digest(), Time: 7, Gas: 50_000, Places: []synccall.Place{{Chain: chainA, Number: 1}, {Chain: chainB, LogIndex: 2}, {Chain: chainC}},
		Tape: []synccall.Hop{
			{Kind: synccall.Fail, To: 1, Request: y.request(a.Address, raw(b, data)), Result: data},
			{Kind: synccall.Read, Depth: 1, To: 2, Request: y.request(b.Address, raw(c, data)), Result: data},
			{Kind: synccall.Call, To: 1, LogIndex: 3, Request: y.request(a.Address, paid)},
			{Kind: synccall.ReadFail, Request: y.request(b.Address, raw(a, data))},
			{Kind: synccall.Return, Result: data},
		},
	}
}

func (y way) sampleSubject() synccall.Subject {
	if y == bracketed {
		return synccall.Subject{Tx: &engine.Call{From: user.Addr}}
	}
	in, _ := y.sample()
	return synccall.Subject{Intent: in}
}

func TestSources(t *testing.T) {
	_, p := firstIntent.sample()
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
		_, p := firstIntent.sample()
		change(p)
		_, err := synccall.DecodePlan(p.Encode())
		require.ErrorIs(t, err, synccall.ErrMalformed, name)
	}
}

func FuzzDecodePlan(f *testing.F) {
	for _, y := range intents {
		_, p := y.sample()
		f.Add(p.Encode())
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := synccall.DecodePlan(data)
		if err != nil {
			require.ErrorIs(t, err, synccall.ErrMalformed)
			return
		}
		require.Equal(t, data, p.Encode())
		for _, y := range allWays {
			p.Router = y.router()
			for place := range p.Places {
				if calls, err := p.Part(y.sampleSubject(), place); err == nil {
					require.Equal(t, data, must(synccall.PlanOf(calls[0].Data)).Encode())
				}
			}
		}
	})
}

func FuzzPlanOf(f *testing.F) {
	for _, y := range allWays {
		_, p := y.sample()
		for _, call := range append(part(y.sampleSubject(), p, 0), part(y.sampleSubject(), p, 1)...) {
			f.Add(call.Data)
		}
	}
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
	for _, y := range intents {
		_, p := y.sample()
		for _, h := range p.Tape {
			f.Add(h.Request)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for router, mode := range map[synccall.Router]int{synccall.First: 0, synccall.Second: 44} {
			q, err := router.DecodeRequest(data)
			if err != nil {
				require.ErrorIs(t, err, synccall.ErrMalformed)
				continue
			}
			want := slices.Clone(data)
			want[mode] = min(want[mode], 1)
			require.Equal(t, want, encodeRequest(router, q))
		}
	})
}

// Contracts choose what a trace has. Merging must end, and with the first router give at most one tree for each call.
func FuzzMerge(f *testing.F) {
	data, home := []byte{1, 2, 3, 4}, actor{chainA, user.Addr}
	served := func(rt synccall.Router, from, to actor, calls ...client.Frame) client.Frame {
		made := client.Frame{From: rt.ProxyOf(from.chain, from.Address), To: to.Address, Input: data, Calls: calls}
		return client.Frame{From: rt.Address(), Input: crypto.Keccak256([]byte("SyncProxy.forward"))[:4], Calls: []client.Frame{{Calls: []client.Frame{made}}}}
	}
	for _, y := range intents {
		in, p := y.sample()
		rt := p.Router
		asks := func(from, to actor) client.Frame {
			return client.Frame{From: from.Address, To: rt.ProxyOf(to.chain, to.Address), Input: data}
		}
		first := served(rt, home, a, asks(a, b))
		if y == secondIntent {
			first = client.Frame{Type: "CALL", From: user.Addr, To: a.Address, Calls: []client.Frame{asks(a, b)}}
		}
		// Each of these asks the other, without end.
		circle := map[uint64]*client.Frame{
			chainA: {Calls: []client.Frame{first, served(rt, b, a, asks(a, b), asks(a, b))}},
			chainB: {Calls: []client.Frame{served(rt, a, b, asks(b, a), asks(b, a))}},
		}
		require.Len(f, synccall.Merge(in, p, circle), 1)
		for _, method := range []string{"", "tryCall(uint256,address,bytes)", "tryCall(uint256,address,uint32,bytes)"} {
			f.Add(must(json.Marshal(circle)), append(crypto.Keccak256([]byte(method))[:4], make([]byte, 160)...))
		}
	}
	f.Fuzz(func(t *testing.T, text, input []byte) {
		var traces map[uint64]client.Frame
		if json.Unmarshal(text, &traces) != nil {
			return
		}
		for _, y := range intents {
			in, p := y.sample()
			parts := map[uint64]*client.Frame{}
			for chain, f := range traces {
				f.Calls = append(f.Calls, served(p.Router, home, b, client.Frame{To: p.Router.Address(), Input: input}))
				parts[chain] = &f
			}
			if trees := synccall.Merge(in, p, parts); y == firstIntent {
				require.LessOrEqual(t, len(trees), len(in.Calls))
			} else {
				require.Equal(t, parts[chainA] == nil, synccall.MergeCall(p, parts) == nil)
			}
		}
	})
}
