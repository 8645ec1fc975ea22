package system

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// TestBlockTimesThatSeldomMeet simulates at four operators, throughout the ten seconds between the common slots of blocks of 2 s and 5 s.
//
// Stage: all
func TestBlockTimesThatSeldomMeet(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.L1BlockTime, c.L2BlockTime, c.BlockTimes = 4, 6, 2, map[uint64]uint64{chainB: 5}
	})
	s.awaitPresent()
	transfer := func(chain uint64) devnet.Tx { return devnet.Tx{Chain: chain, To: common.Address{0xa}, Gas: 21_000} }
	both := s.NewBundle().Tx(s.user(1), transfer(chainA)).Tx(s.user(1), transfer(chainB))
	byPeriod := map[time.Duration]rpc.BundleArgs{
		5 * time.Second:  s.args(s.NewBundle().Tx(s.user(2), transfer(chainB))),
		10 * time.Second: s.args(both),
	}
	const moments = 20
	var answered atomic.Int64
	var simulations sync.WaitGroup
	for i := range moments {
		for period, args := range byPeriod {
			simulations.Go(func() {
				began := time.Now()
				res, err := s.Operator(i%4).RPC().SimulateBundle(s.ctx, args)
				switch {
				case err == nil:
					assert.True(t, res.Success, "%+v", res.Failure)
					answered.Add(1)
				case strings.Contains(err.Error(), "has no block in slot"): // a slow machine's slot can be overdue
					assert.Greater(t, time.Since(began), period, err)
				default:
					assert.ErrorContains(t, err, "took longer")
				}
			})
		}
		time.Sleep(10 * time.Second / moments)
	}
	simulations.Wait()
	t.Logf("%d of %d simulations have answered", answered.Load(), moments*len(byPeriod))
	require.NotZero(t, answered.Load())
	s.executes(both)
}
