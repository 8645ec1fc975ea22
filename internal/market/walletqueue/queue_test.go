package walletqueue

import (
	"cmp"
	"fmt"
	"math/big"
	"math/rand"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

const chainA, chainB = sequence.ChainID(901), sequence.ChainID(902)

var start = time.Unix(1e9, 0)

func newBook() *credit.Book { return credit.NewBook(func() time.Time { return start }) }

// sent is a light remote transaction on chain A, whose sender has a letter for its name.
func sent(sender byte, tip int64, changes ...func(*Tx)) *Tx {
	bracket := []fees.Measured{{Chain: chainA}, {Chain: chainA, Limit: 200_000}, {Chain: chainA}, {Chain: chainB, Gas: 100_000, Limit: 4_800_000}}
	tx := &Tx{
		Wallet: credit.Wallet{Home: chainA, Address: common.Address{sender}}, Gas: 200_000, Tip: big.NewInt(tip), Runnable: true,
		Measure: &fees.Measure{Txs: bracket, Search: 1_200_000, Advance: common.Big0},
	}
	for _, change := range changes {
		change(tx)
	}
	return tx
}

func onB(tx *Tx)        { tx.Home = chainB }
func second(tx *Tx)     { tx.Nonce = 1 }
func paused(tx *Tx)     { tx.Paused = true }
func optsOut(tx *Tx)    { tx.NeverAlone = true }
func hasMissed(tx *Tx)  { tx.HasMissed = true }
func mayHaveGap(tx *Tx) { tx.Runnable = false }
func unmeasured(tx *Tx) { tx.Measure = nil }
func local(tx *Tx)      { tx.Measure = fees.Alone(fees.Measured{}) }
func transfer(tx *Tx)   { tx.Gas, tx.Measure = params.TxGas, nil }
func heavy(tx *Tx)      { tx.Measure.Txs[sequence.BracketJoins].Gas = 800_000 }
func mostGas(tx *Tx)    { tx.Measure.Txs[sequence.BracketUser].Limit = uint32(params.MaxTxGas) }

// The rule of spec/policy.md#wallets-transactions. Each search takes a millisecond, and ends in inclusion.
func TestOrderAndCover(t *testing.T) {
	covers := map[Cover]string{Uncovered: "waits", Ticket: "ticket", Allowance: "allowance", Binding: "binds"}
	for name, c := range map[string]struct {
		txs               []*Tx
		ticket            int64 // the tip that sender a has paid on chain A
		spent, fcfs, full bool
		escaped, time     time.Duration
		want              string
	}{
		"tips decide":               {txs: []*Tx{sent('a', 1), sent('b', 2)}, want: "b allowance, a allowance"},
		"then arrival":              {txs: []*Tx{sent('b', 1), sent('a', 1)}, want: "b allowance, a allowance"},
		"under fcfs only arrival":   {txs: []*Tx{sent('a', 1), sent('b', 2)}, fcfs: true, want: "a allowance, b allowance"},
		"until the queue is full":   {txs: []*Tx{sent('a', 1), sent('b', 2)}, fcfs: true, full: true, want: "b allowance, a allowance"},
		"chains take turns":         {txs: []*Tx{sent('b', 9, onB), sent('c', 9, onB), sent('a', 1)}, want: "b allowance, a allowance, c allowance"},
		"light ones have no right":  {txs: []*Tx{sent('a', 1), sent('b', 2, heavy), sent('c', 2, heavy)}, want: "b allowance, c allowance, a allowance"},
		"but half of a full queue":  {txs: []*Tx{sent('a', 1), sent('b', 1), sent('c', 2, heavy), sent('d', 2, unmeasured), sent('e', 2, heavy)}, full: true, want: "c allowance, a allowance, d allowance, b allowance, e allowance"},
		"up to a tenth of a bid":    {txs: []*Tx{sent('a', 1), sent('b', 10, heavy), sent('c', 10, heavy)}, full: true, want: "b allowance, a allowance, c allowance"},
		"not below":                 {txs: []*Tx{sent('a', 1), sent('b', 11, heavy), sent('c', 11, heavy)}, full: true, want: "b allowance, c allowance, a allowance"},
		"and all that they win":     {txs: []*Tx{sent('a', 2), sent('b', 2), sent('c', 1, heavy)}, full: true, want: "a allowance, b allowance, c allowance"},
		"a tip passes no nonce":     {txs: []*Tx{sent('a', 9, second), sent('a', 1), sent('b', 2)}, want: "b allowance, a allowance, a allowance"},
		"a pause holds later ones":  {txs: []*Tx{sent('a', 1, paused), sent('a', 1, second)}},
		"a predecessor ends it":     {txs: []*Tx{sent('a', 1), sent('a', 1, second, paused)}, want: "a allowance, a allowance"},
		"the time ends":             {txs: []*Tx{sent('a', 2), sent('b', 1), sent('c', 1, optsOut)}, spent: true, time: time.Millisecond, want: "a binds, b lacks time"},
		"a ticket comes first":      {txs: []*Tx{sent('a', 5)}, ticket: 5, want: "a ticket"},
		"for any kind":              {txs: []*Tx{sent('a', 5, optsOut, heavy)}, ticket: 5, spent: true, want: "a ticket"},
		"not for a higher tip":      {txs: []*Tx{sent('a', 6)}, ticket: 5, spent: true, want: "a binds"},
		"which ranks at the ticket": {txs: []*Tx{sent('a', 9, optsOut), sent('b', 6)}, ticket: 5, spent: true, want: "b binds, a ticket"},
		"not on another chain":      {txs: []*Tx{sent('a', 5, onB, optsOut)}, ticket: 5, spent: true, want: "a waits"},
		"a transfer binds":          {txs: []*Tx{sent('a', 1, transfer)}, spent: true, want: "a binds"},
		"no opt-out":                {txs: []*Tx{sent('a', 1, optsOut)}, spent: true, want: "a waits"},
		"none without a measure":    {txs: []*Tx{sent('a', 1, unmeasured)}, spent: true, want: "a waits"},
		"none measured as local":    {txs: []*Tx{sent('a', 1, local)}, spent: true, want: "a waits"},
		"none that has missed":      {txs: []*Tx{sent('a', 1, hasMissed)}, spent: true, want: "a waits"},
		"no heavy one":              {txs: []*Tx{sent('a', 1, heavy), sent('b', 1, mostGas)}, spent: true, want: "a waits, b waits"},
		"gaps have half":            {txs: []*Tx{sent('a', 1, mayHaveGap), sent('b', 1)}, spent: true, escaped: maxUnpaid / 2, want: "a waits, b binds"},
		"then nothing binds":        {txs: []*Tx{sent('a', 1)}, spent: true, escaped: maxUnpaid, want: "a waits"},
	} {
		t.Run(name, func(t *testing.T) {
			q, book := &Queue{escaped: c.escaped}, newBook()
			if c.spent {
				q.missed = maxUnpaid
			}
			if c.full {
				q.EndTurn(start, []sequence.ChainID{chainA}, c.txs)
			}
			if c.ticket > 0 {
				book.Paid(sent('a', 0).Wallet, big.NewInt(c.ticket))
			}
			for i, tx := range c.txs {
				tx.Arrival = uint64(i)
			}
			var got []string
			line, left := q.Line(c.txs, book, c.fcfs), cmp.Or(c.time, time.Second)
			for tx, cover := line.Next(left); tx != nil; tx, cover = line.Next(left) {
				got = append(got, fmt.Sprintf("%c %s", tx.Address[0], covers[cover]))
				if cover != Uncovered {
					q.Count(Attempt{Tx: tx, Cover: cover, Result: Included, Took: time.Millisecond}, book)
					line.Included(tx)
					left -= time.Millisecond
				}
			}
			for _, tx := range line.LeftOut() {
				got = append(got, fmt.Sprintf("%c lacks time", tx.Address[0]))
			}
			require.Equal(t, c.want, strings.Join(got, ", "))
		})
	}
}

func TestOnlyPaidSearchesUseTheLightShare(t *testing.T) {
	q, book := new(Queue), newBook()
	line := func() *Line { return q.Line([]*Tx{sent('a', 1), sent('b', 2, heavy)}, book, false) }
	next := func(l *Line) *Tx {
		tx, _ := l.Next(time.Second)
		return tx
	}
	q.EndTurn(start, []sequence.ChainID{chainA}, []*Tx{sent('a', 1)})
	q.Count(Attempt{Tx: next(line()), Cover: Allowance, Result: Included, Took: time.Millisecond}, book)
	q.Count(Attempt{Tx: next(line()), Cover: Allowance, Result: Missed, Took: 100 * time.Millisecond}, book)
	require.EqualValues(t, 'a', next(line()).Address[0], "free junk has taken the share")
	require.EqualValues(t, 'b', next(line().ForAuction()).Address[0])
}

func TestWithoutItsMarginATransactionUsesItsTicket(t *testing.T) {
	q, book, tx := &Queue{missed: maxUnpaid}, newBook(), sent('a', 9)
	book.Paid(tx.Wallet, common.Big1)
	line := q.Line([]*Tx{tx}, book, false)
	for _, want := range []Cover{Binding, Ticket} {
		_, cover := line.Next(time.Second)
		require.Equal(t, want, cover)
		line.Unbind(tx)
	}
}

func TestUnpaidSearchesTakeAQuarter(t *testing.T) {
	const turns, longest = 400, 400 * time.Millisecond
	for _, seed := range testflags.Seeds(20) {
		q, book, rng := new(Queue), newBook(), rand.New(rand.NewSource(seed))
		var unpaid time.Duration
		for turn := range time.Duration(turns) {
			q.BeginTurn(start.Add(turn*time.Second), time.Second)
			var txs []*Tx
			for i := range byte(20) {
				txs = append(txs, sent(i, rng.Int63n(100), []func(*Tx){onB, optsOut, transfer, mayHaveGap}[rng.Intn(4)]))
			}
			line := q.Line(txs, book, false)
			for tx, cover := line.Next(time.Second); tx != nil; tx, cover = line.Next(time.Second) {
				if cover != Uncovered {
					took := time.Duration(rng.Int63n(int64(longest)))
					q.Count(Attempt{Tx: tx, Cover: cover, Result: []Result{Read, Missed}[rng.Intn(2)], Took: took, Late: took}, book)
					unpaid += took
				}
			}
			require.False(t, q.Rests(), "seed %d: free misses stop those who pay", seed)
		}
		require.InDelta(t, turns*time.Second/4, unpaid, float64(2*(maxUnpaid+longest)), "seed %d", seed)
	}
}

func TestGoingTip(t *testing.T) {
	q, now := new(Queue), start
	turn := func(paid int64, leftOut ...*Tx) int64 {
		now = now.Add(time.Second)
		tx, _ := q.Line([]*Tx{sent('a', paid)}, newBook(), false).Next(time.Second)
		q.Count(Attempt{Tx: tx, Result: Included, Ended: now}, nil)
		q.EndTurn(now, []sequence.ChainID{chainA}, leftOut)
		q.EndTurn(now, []sequence.ChainID{chainB}, nil) // a slot without a block of chain A
		return q.GoingTip(chainA, now).Int64()
	}
	for i, want := range []int64{0, 0, 0, 0, 0, 10, 11} {
		require.Equal(t, want, turn(int64(10+i), sent('b', 1)))
	}
	require.Zero(t, q.GoingTip(chainA, now.Add(2*goingHolds)).Sign())
	require.Zero(t, turn(10))
}

// A light flood gets its turns ahead of a better bid, after a single dear payment.
func TestGoingTipBesideTheLightShare(t *testing.T) {
	for name, c := range map[string]struct {
		othersWait, want int64 // for so many of the last turns
	}{
		"others wait for a moment": {othersWait: 2, want: 6},
		"others are kept out":      {othersWait: 7, want: 13},
	} {
		t.Run(name, func(t *testing.T) {
			q, now := new(Queue), start
			pay := func(took time.Duration, txs ...*Tx) *Tx {
				tx, _ := q.Line(txs, newBook(), false).Next(time.Second)
				q.Count(Attempt{Tx: tx, Result: Included, Took: took, Ended: now}, nil)
				return tx
			}
			for left := int64(7); left > 0; left-- {
				now = now.Add(time.Second)
				leftOut := []*Tx{sent('a', 6)}
				if left <= c.othersWait {
					leftOut = append(leftOut, sent('c', 10, heavy))
				}
				if left == 2 {
					pay(time.Second, sent('b', 13, heavy))
					require.True(t, pay(time.Millisecond, leftOut...).passes)
				}
				q.EndTurn(now, []sequence.ChainID{chainA}, leftOut)
			}
			require.Equal(t, c.want, q.GoingTip(chainA, now).Int64())
		})
	}
}

func TestPausesDouble(t *testing.T) {
	tried := func(after func(*Pause, sequence.Slot)) (slots []int) {
		var p Pause
		for i := range 20 {
			if slot := sequence.Slot(100 + i); !p.Holds(slot) {
				slots = append(slots, i)
				after(&p, slot)
			}
		}
		return slots
	}
	require.Equal(t, []int{0, 1, 2, 4, 8, 16}, tried((*Pause).AfterMiss))
	require.Equal(t, []int{0, 1, 2, 4, 8, 12, 16}, tried((*Pause).AfterRead))
}
