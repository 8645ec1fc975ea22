package sequencer

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"path/filepath"
	"slices"
	"sort"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const (
	leastTip, crowdTip = 100, 1000
	// timeForTxs is about how many transactions of heavyLoad a block of 1 s has time for. Its gas would allow far more.
	timeForTxs = 43
	txGas      = 100_000 // nearly all is used
	crowd      = 8       // an account
)

var heavyLoad = txCosts{fill: 700, run: 600, seal: 50, insert: 50}

// mempoolEngine is a waitingEngine whose fills take only what its mempool has.
type mempoolEngine struct {
	*waitingEngine
	storing *atomic.Int64 // how much longer a block takes to store
}

func (e mempoolEngine) Insert(ctx context.Context, hash common.Hash) error {
	time.Sleep(time.Duration(e.storing.Load()))
	return e.waitingEngine.Insert(ctx, hash)
}

type mempoolSession struct {
	*waitingSession
	engine.MarketReader
}

func (e mempoolEngine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	s, err := e.waitingEngine.Open(ctx, parent, attrs)
	if waiting, ok := s.(*waitingSession); ok {
		return mempoolSession{waiting, waiting.Session.(engine.MarketReader)}, err
	}
	return s, err
}

func (s mempoolSession) Fill(ctx context.Context, o engine.FillOptions) (all []engine.TxResult, _ *engine.Savepoint, _ error) {
	before, err := s.Savepoint(ctx)
	if err != nil {
		return nil, nil, err
	}
	waiting, _, err := s.Session.Fill(ctx, o)
	if err = cmp.Or(err, s.Rollback(ctx, before)); err != nil {
		return nil, nil, err
	}
	began, gas := time.Now(), uint64(0)
	if err := pause(ctx, s.e.lookup); err != nil {
		return nil, nil, err
	}
	for _, tx := range waiting {
		results, err := s.work(ctx, s.fill, [][]byte{tx.Raw})
		if err != nil {
			return nil, nil, err
		}
		all, gas = append(all, results...), gas+tx.GasUsed
		onTarget := o.Target.Gas > 0 && gas >= o.Target.Gas && time.Since(began) >= o.Target.MinTime
		if onTarget || time.Since(began) > o.Longest() {
			break
		}
		if o.Progress != nil {
			o.Progress([][]byte{tx.Raw})
		}
	}
	return all, nil, nil
}

// congestion is a rig with mempools, whose first chain is sent to.
type congestion struct {
	worlds  []*world
	sent    map[int][][]byte // by account
	storing atomic.Int64
}

func (r rig) congest(t *testing.T, f func(t *testing.T, c *congestion)) {
	r.blockTime, r.loads = 1, slices.Repeat([]txCosts{heavyLoad}, 6)
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		c, seats := &congestion{sent: map[int][][]byte{}}, make([]*seat, r.operators)
		for i := range seats {
			w := newWorld(t, filepath.Join(dir, fmt.Sprint(i)))
			c.worlds = append(c.worlds, w)
			seats[i] = &seat{self: i, all: seats, inbox: make(chan letter, 1<<14), done: make(chan struct{})}
			r.wire(w, c.worlds[0].l1, seats[i])
			w.a().engine.SetPolicy(enginefake.Policy{MinTip: leastTip})
			busy := mempoolEngine{w.engineOf(w.a()).(*waitingEngine), &c.storing}
			w.engineOf = func(c *testChain) engine.Engine {
				return map[chainID]engine.Engine{chainA: busy, chainB: c.engine}[c.id]
			}
		}
		for _, w := range c.worlds {
			w.start()
			defer w.finish()
		}
		c.worlds[0].run(idleSlots * time.Second)
		f(t, c)
	})
}

// send gives some operators' mempools an account's next transactions.
func (c *congestion) send(to []*world, account, count int, tip int64) {
	for range count {
		tx := enginefake.Sign(accounts[account], chainA, &types.DynamicFeeTx{
			Nonce: uint64(len(c.sent[account])), Gas: txGas, GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip + enginefake.BaseFee),
			To: &common.Address{7}, AccessList: types.AccessList{{StorageKeys: make([]common.Hash, 31)}},
		})
		c.sent[account] = append(c.sent[account], tx)
		for _, w := range to {
			w.a().engine.AddToPool(tx)
		}
	}
}

// included counts an account's transactions in blocks.
func (c *congestion) included(account int) int {
	return sort.Search(len(c.sent[account]), func(i int) bool { return c.worlds[0].a().includes(c.sent[account][i]) == 0 })
}

// press keeps four blocks' worth of the crowd's transactions waiting at some operators, for a second.
func (c *congestion) press(at []*world) {
	waiting := len(c.sent[crowd]) - c.included(crowd)
	c.send(at, crowd, 4*timeForTxs-waiting, crowdTip)
	c.worlds[0].run(time.Second)
}

func (c *congestion) suggested(operator int) int64 { return c.worlds[operator].a().quoted()[1] }

func (c *congestion) advice() string { return c.worlds[0].seq.Status()[0].Gas.Advice(chainA) }

// Blocks use less than a hundredth of their gas limit, and the backlog never ends.
func TestTimeLimitedBlocksRaiseTheTip(t *testing.T) {
	t.Parallel()
	for _, r := range testflags.Cases([]rig{{operators: 4, subblocks: 1}, {operators: 1, subblocks: 1}, {operators: 4, subblocks: 5}}) {
		t.Run(fmt.Sprintf("%d operators, %d subblocks", r.operators, r.subblocks), func(t *testing.T) {
			r.congest(t, func(t *testing.T, c *congestion) {
				const wallet, sends, wait = 1, 20, 4
				for range 8 {
					c.press(c.worlds)
				}
				require.Empty(t, c.advice(), "after a burst")
				for i := range sends + wait {
					require.GreaterOrEqual(t, c.included(wallet), i-wait, "wallets that pay the suggestion get in")
					tip := c.suggested(i % r.operators)
					require.Greater(t, tip, int64(crowdTip))
					require.Less(t, tip, int64(crowdTip*5/4))
					c.send(c.worlds, wallet, 1, tip)
					c.press(c.worlds)
				}
				for range 8 {
					c.press(c.worlds)
				}
				require.Contains(t, c.advice(), "time limits its blocks to about")
				gas := c.worlds[0].seq.Status()[0].Gas
				require.InEpsilon(t, timeForTxs*txGas, gas.Carried, 0.25)

				c.worlds[0].run(12 * time.Second)
				require.EqualValues(t, leastTip, c.suggested(0), "after the backlog")
			})
		})
	}
}

// An operator without the mempool is in the place of a follower. Its own blocks are empty.
func TestTimeLimitedTipWithoutAPool(t *testing.T) {
	t.Parallel()
	rig{operators: 4, subblocks: 1}.congest(t, func(t *testing.T, c *congestion) {
		for i := range 24 {
			c.press(c.worlds[:3])
			if i >= 10 {
				require.EqualValues(t, crowdTip, c.suggested(3), "second %d", i)
			}
		}
	})
}

// The clients' disks are slow for some seconds, so the set is late, and its blocks are small until it has caught up.
func TestTipStaysWhileASetCatchesUp(t *testing.T) {
	t.Parallel()
	rig{operators: 4, subblocks: 1}.congest(t, func(t *testing.T, c *congestion) {
		for i := range 30 {
			switch i {
			case 14:
				c.storing.Store(int64(1200 * time.Millisecond))
			case 18:
				c.storing.Store(0)
			}
			c.press(c.worlds)
			if i >= 12 {
				require.GreaterOrEqual(t, c.suggested(0), int64(crowdTip), "second %d", i)
			}
		}
	})
}

// Wallets pay what the last operator tells them. That may raise the suggestion only if the set has no time for all of them.
func TestTimeLimitedTipDoesNotFeedOnItself(t *testing.T) {
	t.Parallel()
	for _, tc := range testflags.Cases([]struct{ percent, slowness int }{{75, 150}, {60, 0}, {80, 0}, {95, 0}, {130, 0}}) {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			rig{operators: 4, subblocks: 1, slowness: tc.slowness}.congest(t, func(t *testing.T, c *congestion) {
				const parts = 4 // of a second
				var tips []int64
				sent := 0
				for i := range 40 * parts {
					due := (i + 1) * timeForTxs * tc.percent / 100 / parts
					tips = append(tips, c.suggested(3))
					c.send(c.worlds, 1+i%7, due-sent, tips[i])
					sent = due
					c.worlds[0].run(time.Second / parts)
				}
				t.Log(slices.Compact(slices.Clone(tips)))
				steady := tips[len(tips)/2:] // the first blocks of a burst are small, and do leave some out
				require.Equal(t, tc.percent > 100, slices.Max(steady) > leastTip)
			})
		})
	}
}

// Each fill waits for the mempool until its time is over, and then takes the one transaction.
func TestStalledFillsRaiseNoTip(t *testing.T) {
	t.Parallel()
	rig{operators: 1, subblocks: 1, lookup: 900 * time.Millisecond}.congest(t, func(t *testing.T, c *congestion) {
		for range 10 {
			c.send(c.worlds, crowd, 1, crowdTip)
			c.worlds[0].run(time.Second)
			require.EqualValues(t, leastTip, c.suggested(0))
		}
		require.Greater(t, c.included(crowd), 5)
	})
}

// The last operator fills its blocks with transactions that only it has, until its time is over, and tells the others so.
func TestOneLeaderDoesNotRaiseTheTip(t *testing.T) {
	t.Parallel()
	rig{operators: 4, subblocks: 1}.congest(t, func(t *testing.T, c *congestion) {
		for i := range 40 {
			c.send(c.worlds, 1, timeForTxs/4, leastTip)
			c.press(c.worlds[3:])
			for honest := range 3 {
				require.EqualValues(t, leastTip, c.suggested(honest), "second %d", i)
			}
		}
		require.Greater(t, c.included(crowd), 5*timeForTxs, "it has led")
	})
}
