package credit

import (
	"context"
	"math"
	"math/big"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
)

func TestBook(t *testing.T) {
	now := time.Unix(1, 0)
	b := NewBook(func() time.Time { return now })
	payer, stranger := common.Address{1}, common.Address{2}
	b.Earn(Work{payer: 100})
	require.EqualValues(t, 7, b.Uncovered(Attempts, Work{payer: 200, stranger: 7}), "nobody uses another's credit")
	require.Zero(t, b.Spend(Attempts, Work{payer: 150}))
	require.EqualValues(t, 100, b.Spend(Attempts, Work{payer: 150}))
	require.EqualValues(t, 1, b.Uncovered(Attempts, Work{payer: 1}))
	require.EqualValues(t, 1, b.Uncovered(Simulations, Work{payer: 2001}))

	b.Earn(Work{payer: math.MaxUint64})
	now = now.Add(lately)
	require.EqualValues(t, 1, b.Uncovered(Attempts, Work{payer: 2*maxPaid + 1}))
	for i := range int64(accounts) {
		b.Spend(Attempts, Work{common.BigToAddress(big.NewInt(i)): 1})
	}
	require.Zero(t, b.Uncovered(Attempts, Work{payer: 1}), "fresh accounts displace nobody")
	now = now.Add(time.Second)
	b.Earn(Work{payer: 1})
	require.EqualValues(t, 1, b.Uncovered(Attempts, Work{payer: 3}), "old credit does not come back")
}

func TestAllowance(t *testing.T) {
	var a Allowance
	require.True(t, a.Admits(2*maxAllowance))
	a.Spend(maxAllowance + allowancePerSecond)
	require.True(t, a.Admits(0))
	now := time.Unix(1000, 0)
	for range 3 {
		a.Refill(now, time.Second)
	}
	require.False(t, a.Admits(1), "the debt is paid, and one turn counts once")
	a.Refill(now.Add(time.Hour), 200*time.Millisecond)
	require.True(t, a.Admits(1_000_000))
	require.False(t, a.Admits(1_000_001), "the turns of other leaders add nothing")
}

func TestQueue(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		q := NewQueue(1, 3)
		require.NoError(t, q.Enter(t.Context(), 9))
		answers := make(chan string, 9)
		enter := func(ctx context.Context, name string, uncovered uint64) {
			go func() {
				if err := q.Enter(ctx, uncovered); err != nil {
					name += ": " + err.Error()
				}
				answers <- name
			}()
			synctest.Wait()
		}
		impatient, cancel := context.WithCancel(t.Context())
		enter(impatient, "impatient", 0)
		cancel()
		require.Equal(t, "impatient: context canceled", <-answers)
		for _, name := range []string{"heavy 1", "heavy 2", "heavy 3", "heavy 4"} {
			enter(t.Context(), name, 9)
		}
		enter(t.Context(), "small", 1)
		enter(t.Context(), "paying", 0)
		for _, name := range []string{"heavy 4", "heavy 3", "heavy 2"} {
			require.Equal(t, name+": too many are waiting", <-answers)
		}
		for _, name := range []string{"paying", "small", "heavy 1"} {
			q.Leave()
			require.Equal(t, name, <-answers)
		}
		q.Leave()
		require.Equal(t, 1, q.free)
		for range 100 {
			require.NoError(t, q.Enter(impatient, 0), "a free place needs no patience")
			q.Leave()
		}
	})
}
