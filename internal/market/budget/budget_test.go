package budget_test

import (
	"math"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	_ "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags/sameseed"
)

var small = budget.Limits{Subblock: budget.Size{Bytes: 64 << 10, Items: 800}, SlotBytes: 100 << 10}

func step(chain sequence.ChainID, txs, bytes int) sequence.Step {
	return sequence.Step{Chain: chain, Transactions: slices.Repeat([][]byte{make([]byte, bytes)}, txs)}
}

func agree(p *budget.Pacer, times, bytes, round int) {
	for range times {
		p.Agreed(&sequence.Subblock{}, budget.Size{Bytes: bytes}, round)
	}
}

// Whatever is offered, the followers' decoder takes the result.
func TestStaysWithinLimits(t *testing.T) {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	rapid.Check(t, func(t *rapid.T) {
		draw := func(low, high int) int { return rapid.IntRange(low, high).Draw(t, "n") }
		n, earlier := draw(1, 6), draw(0, small.SlotBytes+1)
		p := budget.NewPacer(small, n)
		agree(p, 12-draw(0, 12), math.MaxInt32, 0)
		sub := new(sequence.Subblock)
		var fills []sequence.Step
		for i := range n {
			id := sequence.ChainID(math.MaxUint64 - uint64(n-i))
			sub.Openings = append(sub.Openings, sequence.Opening{Chain: id, Deposits: step(id, draw(0, 8), draw(0, 1000)).Transactions})
			fills = append(fills, step(id, 1000-draw(0, 1000), draw(1, 600)))
		}
		b := p.Budget(sub, n, earlier)
		add := func(st sequence.Step) {
			sub.Steps = append(sub.Steps, st)
			b.Spend(st)
		}
		bundles := func() {
			for range draw(0, 20) {
				if st := step(fills[draw(0, n-1)].Chain, draw(1, 32), draw(1, 3000)); b.Admits([]sequence.ChainID{st.Chain}) && b.Fits(st) {
					add(st)
				}
			}
		}
		bundles()
		for i, part := range b.Share(fills) {
			if txs := budget.Prefix(fills[i].Transactions, part); len(txs) > 0 {
				add(sequence.Step{Chain: fills[i].Chain, Transactions: txs})
			}
		}
		bundles()
		for _, o := range sub.Openings {
			sub.Results = append(sub.Results, sequence.Result{Chain: o.Chain})
			sub.Seals = append(sub.Seals, sequence.Seal{Chain: o.Chain})
		}
		require.NoError(t, small.Check(sub, budget.Of(sub), earlier))
		signed, err := operators.SignSubblock([32]byte{}, math.MaxUint64, sub, key)
		require.NoError(t, err)
		_, err = operators.DecodeSignedSubblock(signed.Encode(), operators.Limits(small.Subblock))
		require.NoError(t, err)

		// Check is at least as strict as the decoder, to the byte and item.
		for _, limit := range []budget.Size{{Bytes: len(signed.Encode()) - 1, Items: 800}, {Bytes: 64 << 10, Items: budget.Of(sub).Items + 2}} {
			_, err = operators.DecodeSignedSubblock(signed.Encode(), operators.Limits(limit))
			require.Error(t, err)
			require.ErrorIs(t, budget.Limits{Subblock: limit, SlotBytes: small.SlotBytes}.Check(sub, budget.Of(sub), 0), budget.ErrExceeded)
		}
	})
}

func TestFullSlotCanBeSealed(t *testing.T) {
	sub, size := &sequence.Subblock{Steps: []sequence.Step{{}}}, budget.Size{Bytes: 100}
	require.NoError(t, small.Check(sub, size, small.SlotBytes-100))
	require.ErrorIs(t, small.Check(sub, size, small.SlotBytes-99), budget.ErrExceeded)
	require.NoError(t, small.Check(&sequence.Subblock{}, size, small.SlotBytes))
}

func TestFairShares(t *testing.T) {
	const tx = 126 // 128 encoded, so 32 fit into the first target
	share := func(b *budget.Budget, offered ...int) (taken []int) {
		var fills []sequence.Step
		for i, n := range offered {
			fills = append(fills, step(sequence.ChainID(i+1), n, tx))
		}
		for _, part := range b.Share(fills) {
			taken = append(taken, part.Items)
		}
		return taken
	}
	begin := func(sub sequence.Subblock) *budget.Budget { return budget.NewPacer(small, 3).Budget(&sub, 3, 0) }
	require.Equal(t, []int{32, 0, 0}, share(begin(sequence.Subblock{}), 99, 0, 0), "one chain may use all")
	require.Equal(t, []int{14, 14, 4}, share(begin(sequence.Subblock{}), 99, 99, 4))
	require.Equal(t, []int{10, 11, 11}, share(begin(sequence.Subblock{Slot: 1}), 99, 99, 99), "the remainder rotates")
	deposits := []sequence.Opening{{Chain: 1, Deposits: step(1, 50, tx).Transactions}}
	require.Equal(t, []int{0, 16, 16}, share(begin(sequence.Subblock{Openings: deposits}), 99, 99, 99), "deposits cost their own chain")

	b := begin(sequence.Subblock{})
	b.Spend(step(1, 40, tx))
	require.False(t, b.Admits([]sequence.ChainID{1, 2}))
	require.True(t, b.Admits([]sequence.ChainID{2, 3}), "one chain's bundles do not shut out the others'")
	require.Equal(t, []int{0, 8, 8}, share(b, 99, 99, 99), "nor the fills")
}

func TestPacer(t *testing.T) {
	p := budget.NewPacer(budget.Protocol, 1)
	target := func() int { return int(p.Budget(&sequence.Subblock{}, 1, 0).FillBytes(1)) }
	agree(p, 100, 1000, 0)
	require.Equal(t, 1<<20, target(), "small subblocks prove nothing")
	agree(p, 1, 16<<20, 0)
	require.Equal(t, 3<<19, target(), "one leader cannot raise it at once")
	agree(p, 10, 16<<20, 0)
	agree(p, 10, 1000, 1)
	require.InDelta(t, 14<<20, target(), 200)
	agree(p, 1, 12<<20, 1)
	require.Equal(t, 9<<20, target())
	for range 3 {
		require.False(t, p.Bare())
		p.Overran()
	}
	require.Equal(t, 9<<17, target())
	require.True(t, p.Bare())
	agree(p, 5, 1<<20, 3)
	require.False(t, p.Bare())
	require.Equal(t, 1<<20, target())

	agree(p, 4, 8<<20, 0)
	grown := target()
	p.Lost(budget.Size{Bytes: 1000})
	require.Equal(t, grown, target())
	p.Lost(budget.Size{Bytes: 4 << 20})
	require.Equal(t, 2<<20, target(), "whatever is agreed on instead")
}
