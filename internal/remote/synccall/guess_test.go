package synccall_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// ask answers an order on the open blocks, and counts the runs. guesses may be nil.
func (m *market) ask(o order, guesses *synccall.Guesses) (_ *synccall.Answer, runs int) {
	q := synccall.Query{Chain: chainA, Sent: true, Call: engine.Call{From: o.from.Addr, To: o.to, Gas: o.gas, Data: o.call().Data, User: true}}
	d := &synccall.Discovery{Subject: synccall.Subject{Tx: &q.Call}, From: synccall.Simulator, Guesses: guesses, Plan: synccall.Plan{Time: uint64(m.slot)}}
	d.Reach = func(_ context.Context, chain uint64) (synccall.Place, error) {
		return synccall.Place{Chain: chain, Number: m.rollups[chain].session.Header().Number}, nil
	}
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		runs++
		return engine.Probe(ctx, m.rollups[chain].session, call)
	}
	d.Plan.Places = append(d.Plan.Places, must(d.Reach(m.ctx, chainA)))
	return must(d.Answer(m.ctx, q, bundlepool.RevertReason)), runs
}

// requireSameAnswers asks without a guess, with whatever guess there is, and with the one that this has left.
func (m *market) requireSameAnswers(o order, guesses *synccall.Guesses) {
	want, _ := m.ask(o, nil)
	for range 2 {
		got, _ := m.ask(o, guesses)
		require.InDelta(m.t, want.Needs.Search, got.Needs.Search, float64(want.Needs.Search)/10)
		require.Len(m.t, got.Needs.Txs, len(want.Needs.Txs))
		for i := range got.Needs.Txs {
			require.InDelta(m.t, want.Needs.Txs[i].Gas, got.Needs.Txs[i].Gas, 100, "the plans differ by a log index")
			got.Needs.Txs[i].Gas = want.Needs.Txs[i].Gas
		}
		got.Work, got.Needs.Search = want.Work, want.Needs.Search
		require.Equal(m.t, want, got)
	}
}

func TestARightGuessSparesARun(t *testing.T) {
	m, guesses := newMarket(t, 1), synccall.NewGuesses()
	runs := func(to order, guesses *synccall.Guesses) int {
		_, runs := m.ask(to, guesses)
		return runs
	}
	count := usualOrder(0, counts)
	require.Equal(t, 4, runs(count, nil))
	require.Equal(t, 4, runs(count, guesses), "a wrong one adds none")
	require.Equal(t, 3, runs(count, guesses))
	require.Equal(t, 3, runs(usualOrder(0, works), guesses), "most functions return nothing")

	query := func() uint64 {
		return must(m.runner.Query(m.ctx, synccall.Query{Chain: chainA, Sent: true, Call: engine.Call{From: count.from.Addr, To: counts, Gas: count.gas}})).Work
	}
	m.getsIn(m.accepted(usualOrder(1, counts)))
	wrong, right := query(), query()
	require.Less(t, right, wrong-50_000, "a gateway's queries guess")
}

func TestGuessesChangeNoAnswer(t *testing.T) {
	m, guesses := newMarket(t, 1), synccall.NewGuesses()
	m.does(chainA, intent.RouterV2, toRouter("makeProxy", wide(single), burner))
	twoChains := m.install(chainA, program.New().Call(nil, intent.ProxyOfV2(chainB, burner), 0, 0, 32, 0, 0).Call(nil, intent.ProxyOfV2(single, burner), 0, 0, 32, 0, 0))
	m.seal()
	m.requireSameAnswers(usualOrder(0, twoChains), guesses)
	m.requireSameAnswers(usualOrder(0, refuses), guesses)
	m.requireSameAnswers(usualOrder(0, catches), guesses)
	for _, work := range []uint64{1_000_000, 1_200_000, 1_400_000, 1_450_000, 1_600_000, 5_000_000} { // around the usual gas, and above the most
		m.requireSameAnswers(order{from: wallets[0], to: works, gas: 600_000, work: work}, guesses)
	}
	for _, seed := range testflags.Seeds(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := drawPair(t, 3*seed)
			for range 5 {
				w.changeState()
				for _, entry := range w.entries {
					w.sketching.requireSameAnswers(order{from: wallets[0], to: entry, gas: 4_000_000}, guesses)
				}
				w.both(func(m *market) { m.seal() })
			}
		})
	}
}
