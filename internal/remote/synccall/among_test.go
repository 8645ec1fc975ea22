package synccall_test

import (
	"cmp"
	"fmt"
	"math/big"
	"math/rand"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// The promises of package walletqueue, judged by what wallets see: refusals, receipts and the times of blocks. A seed draws the
// leaders and their speed, and then for each kind of user its history and a trouble. make test-mutations shows what this finds.
func TestWalletsAmongStrangers(t *testing.T) {
	for _, seed := range testflags.Seeds(3 * len(junks)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { drawCrowd(t, seed).run() })
	}
}

// victim is a kind of transaction to the steered app.
type victim struct {
	name    string
	target  *big.Int
	becomes *big.Int // its target once the gateway has measured it; may be nil
	gas     uint64   // 0: a usual limit
	optsOut bool
	heavy   bool     // so it cannot bind
	first   *big.Int // the target of a transaction that it depends on; may be nil
	trouble trouble  // that it always meets
}

var victims = []victim{
	{name: "ordinary", target: oneWrite},
	{name: "opted out", target: oneWrite, optsOut: true},
	{name: "heavy", target: burning(1_600_000), heavy: true},
	{name: "with the highest gas limit", target: oneWrite, gas: params.MaxTxGas, heavy: true},
	{name: "dependent", first: oneWrite, target: burning(400_000)},
	{name: "dependent, for a chain that is away", first: oneWrite, target: onLostChain},
	{name: "measured as local", target: localCall, becomes: oneWrite, trouble: absentChain},
	{name: "grown", target: burning(560_000), becomes: burning(1_110_000), trouble: lowBudget},
	{name: "rerouted", target: oneWrite, becomes: onLostChain},
	{name: "rerouted and opted out", target: oneWrite, becomes: onLostChain, optsOut: true},
}

// visit is a user's attempt to get a transaction in.
type visit struct {
	victim
	from   enginetest.Account
	ticket *big.Int // the tip that it has paid last, or nil
}

func (v *visit) String() string {
	return fmt.Sprintf("the user %q with the ticket %v and the trouble %q", v.name, v.ticket, v.trouble)
}

type crowd struct {
	*market
	kind      junk
	visits    []*visit
	protected map[*types.Transaction]string // that must never run alone, and whose they are
}

func drawCrowd(t *testing.T, seed int64) *crowd {
	rng := rand.New(rand.NewSource(seed))
	c := &crowd{market: newMarket(t, []int{1, 4}[rng.Intn(2)]), kind: junks[seed%int64(len(junks))], protected: map[*types.Transaction]string{}}
	c.megagas, c.budget = []uint64{40, 10}[rng.Intn(2)], 0.004
	order := []builder.BundleOrder{builder.Arrival, builder.Auction}[rng.Intn(2)]
	for _, leader := range c.leaders {
		leader.BundleOrder = order
	}
	t.Logf("%s, with %d leaders at %d Mgas/s, and bundles by %s", c.kind.name, len(c.leaders), c.megagas, order)
	troubles := []trouble{calm, calm, calm, absentChain, fullBlocks, lowBudget, coldState, busyGateway}
	tickets := []*big.Int{nil, nil, usualTip, wide(params.GWei * 8 / 10)}
	for i, kind := range rng.Perm(len(victims)) {
		v := &visit{victim: victims[kind], from: wallets[i], ticket: tickets[rng.Intn(len(tickets))]}
		v.trouble = cmp.Or(v.trouble, troubles[rng.Intn(len(troubles))])
		c.visits = append(c.visits, v)
	}
	return c
}

func (c *crowd) run() {
	for _, v := range c.visits {
		c.steer(v.from, cmp.Or(v.first, v.target), v.target)
		if v.ticket != nil {
			c.around(chainA, order{from: v.from, gas: params.TxGas, tip: v.ticket}, nil, 0)
		}
	}
	c.beginJunkAfterAMiss()
	began, turns := c.clock.Now(), c.turns
	for _, v := range c.visits {
		c.serve(v)
	}
	for tx, whose := range c.protected {
		require.False(c.t, c.ranAlone(tx), "strangers have forced the catch of %s", whose)
	}
	largest := walletqueue.MaxLateSearch * time.Microsecond / time.Duration(c.megagas)
	mean := c.clock.Since(began) / time.Duration(c.turns-turns)
	c.t.Logf("%d blocks took %s on average, and %s at most", c.turns, mean, c.longest)
	require.Less(c.t, mean, 1400*time.Millisecond, "overruns are repaid")
	require.Less(c.t, c.longest, 1250*time.Millisecond+largest, "no block is much later than one largest transaction makes it")
}

// beginJunkAfterAMiss has a new user's work outgrow its price while all is calm. Junk that comes later must not have it run alone.
func (c *crowd) beginJunkAfterAMiss() {
	from := wallets[len(victims)]
	c.steer(from, oneWrite, nil)
	c.turn()
	c.suffer(lowBudget)
	tx, _ := c.sendAsTold(order{from: from, to: c.app, gas: 600_000, tip: common.Big1})
	c.steer(from, burning(4_000_000), nil)
	c.protected[tx] = "the user who has missed before"
	c.pass(len(c.leaders))
	c.junk = c.kind.prepare(c.market)
	c.pass(c.lastingTurns())
	c.steer(from, localCall, nil)
	c.suffer(calm)
}

// lastingTurns is how many it takes until all leaders have seen a flood last.
func (c *crowd) lastingTurns() int { return 5 + 2*len(c.leaders) }

// serve sends a user's transaction, lets its trouble pass, and expects what the user is promised.
func (c *crowd) serve(v *visit) {
	c.suffer(v.trouble)
	plain := order{from: wallets[len(victims)+1], to: staysPut, gas: 100_000, tip: usualTip}
	plain.nonce = c.nonceOf(chainA, plain.from)
	require.NoError(c.t, c.send(plain.signed(chainA)))
	o := c.begin(v)
	tx := o.signed(chainA)
	// This is the limit: a new chain, and no ticket for the tip.
	if v.becomes != onLostChain || v.optsOut || v.hasPaid(o.tip) {
		c.protected[tx] = v.String()
	}
	if v.becomes != nil {
		c.steer(v.from, v.becomes, nil)
	}
	c.turn()
	require.NotNil(c.t, c.receipt(plain.signed(chainA)), "a plain transaction is in the next block")
	patience := c.patience() - 1 + c.kind.paidTurns
	if v.trouble != calm {
		c.turn()
		c.suffer(calm)
		patience++
	}
	if v.first != nil || v.target == localCall {
		patience += c.patience() // it has two transactions
	}
	switch {
	case v.target == onLostChain, v.becomes == onLostChain:
		c.turn()
	case c.kind.stopsBinding && !v.keepsTicket():
	case c.within(patience, tx):
	default:
		require.True(c.t, c.mayKeepOut(v), "strangers keep out %s", v)
		c.earnTicket(v, o)
	}
	if c.kind.outbids && v.trouble != calm { // which has interrupted the flood
		c.pass(c.lastingTurns())
	}
}

func (v *visit) hasPaid(tip *big.Int) bool { return v.ticket != nil && v.ticket.Cmp(tip) >= 0 }

// outgrowsItsPrice says that it may miss by its own work, which voids its measure and can use up its ticket.
func (v *visit) outgrowsItsPrice() bool { return v.becomes != nil && v.trouble == lowBudget }

func (v *visit) keepsTicket() bool { return v.ticket != nil && !v.outgrowsItsPrice() }

// begin sends the user's transactions, and returns the last.
func (c *crowd) begin(v *visit) order {
	o := order{from: v.from, to: c.app, nonce: c.nonceOf(chainA, v.from), gas: cmp.Or(v.gas, 400_000), tip: usualTip, insists: v.optsOut}
	switch {
	case v.first != nil:
		o = c.offer(v, o)
		c.protected[o.signed(chainA)] = v.String()
	case v.target == localCall: // the sequencer gets it only behind another
		o.tip = gwei(20)
		transfer := order{from: o.from, nonce: o.nonce, gas: params.TxGas, tip: o.tip}
		c.around(chainA, transfer, fees.Alone(fees.Measured{Gas: uint32(params.TxGas)}), 100)
	default:
		return c.offer(v, o)
	}
	o.nonce, o.tip = o.nonce+1, fees.For(2, o.tip) // which the first one's ticket does not cover
	return c.offer(v, o)
}

// offer sends a transaction, and returns it with the tip that the gateway has asked for.
func (c *crowd) offer(v *visit, o order) order {
	if c.trouble == lowBudget && v.outgrowsItsPrice() && !c.kind.outbids {
		// It pays just enough, as does whoever has waited for the budget to refill.
		for err := c.send(o.signed(chainA)); err != nil; err = c.send(o.signed(chainA)) {
			require.Regexp(c.t, namedTip, err)
			o.tip = fees.CeilDiv(fees.For(21, o.tip), wide(20))
		}
		return o
	}
	tx, told := c.sendAsTold(o)
	require.True(c.t, !told || c.kind.outbids || c.trouble == lowBudget, "%s is asked for %d wei, which no lasting flood pays", v, tx.GasTipCap())
	o.tip = tx.GasTipCap()
	return o
}

// mayKeepOut says that the user can neither bind, nor has a ticket for more than the strangers pay.
func (c *crowd) mayKeepOut(v *visit) bool {
	binds := !v.optsOut && !v.heavy && !v.outgrowsItsPrice()
	hasTicket := v.keepsTicket() && !c.kind.outbids
	return !binds && !hasTicket
}

// earnTicket does what such a user is told: it cancels, and sends again.
func (c *crowd) earnTicket(v *visit, o order) {
	patience := c.patience() + c.kind.paidTurns
	cancel := c.offer(v, order{from: o.from, to: o.from.Addr, nonce: o.nonce, gas: params.TxGas, tip: fees.For(2, o.tip)})
	require.True(c.t, c.within(patience, cancel.signed(chainA)), "strangers keep out the cancellation of %s", v)
	o.nonce, o.tip = o.nonce+1, cancel.tip
	tx := c.offer(v, o).signed(chainA)
	c.protected[tx] = v.String()
	require.True(c.t, c.within(patience, tx), "strangers keep out %s even after a cancellation", v)
}
