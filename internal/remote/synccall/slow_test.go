package synccall_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A busy unpatched client makes slots late, and searches longer than a fair share. A wallet then waits for as many subblocks as the
// junk before it takes fair shares.
func TestWalletBehindJunkAtASlowLeader(t *testing.T) {
	const junk = 12
	for _, leaders := range []int{1, 4} {
		for megagas, subblocks := range map[uint64]int{30: junk + 1, 15: 2*junk + 1} { // a search takes just under one fair share, or two
			t.Run(fmt.Sprintf("%d leaders at %d Mgas", leaders, megagas), func(t *testing.T) {
				m := newMarket(t, leaders)
				m.flood(junk, order{to: catches, gas: 60_000, tip: gwei(2)}, m.light)
				tx := m.accepted(usualOrder(0, counts))
				isWallets := func(e *bundlepool.Entry) bool { return e.Transactions[0].Hash() == tx.Hash() }
				waiting := m.pool.Pending(m.slot)
				wallet := waiting[slices.IndexFunc(waiting, isWallets)].Hash
				m.task.Blocks[1].Session = timed{m.rollups[chainB].session, m.clock, megagas}
				turn := 0
				for ; !slices.Contains(m.task.Ahead, wallet); turn++ {
					require.Less(t, turn, 400, "it never runs")
					m.task.Times = builder.Times{Fill: m.clock.Now(), Cut: m.clock.Now(), MinFill: 50 * time.Millisecond}
					for _, step := range must(m.leaders[turn%leaders].Build(m.ctx, m.task)).Steps {
						m.task.Ahead = append(m.task.Ahead, step.Bundle)
					}
					m.clock.AdvanceTime(300 * time.Millisecond) // until it is agreed
				}
				t.Logf("it has waited for %d subblocks", turn)
				require.Len(t, slices.Compact(m.task.Ahead), junk+1)
				require.LessOrEqual(t, turn, subblocks)
			})
		}
	}
}

// Junk that has gone around the gateways outbids wallets by one wei, pays, and takes more time than the leaders have.
func TestWalletsPassAFloodOfLongSearches(t *testing.T) {
	for _, leaders := range []int{1, 4} {
		m := newMarket(t, leaders)
		m.junk = func() { m.flood(2*m.turnful(), order{to: catches, gas: 60_000, tip: wide(1_000_001)}, nil) }
		var sent []*types.Transaction
		for i := range 3 {
			sent = append(sent, m.accepted(order{from: wallets[i], to: counts, gas: 200_000, tip: wide(1_000_000)}))
		}
		m.pass(leaders) // each finds its queue full
		require.Zero(t, m.countPaid(sent))
		for _, tx := range sent {
			m.getsIn(tx)
		}
	}
}

// The going tip is also for transactions that are not light, so those that pass them must not lower it.
func TestLightOnesDoNotLowerTheGoingTip(t *testing.T) {
	m := newMarket(t, 1)
	m.junk = func() {
		m.flood(2*m.turnful(), order{to: catches, gas: 60_000, tip: wide(1_000_000)}, nil)
		m.flood(1, order{to: counts, gas: 200_000, tip: wide(500_000)}, m.light)
	}
	m.pass(10)
	require.EqualValues(t, 1_000_000, m.leader.GoingTip(sequence.ChainID(chainA)).Int64())
}
