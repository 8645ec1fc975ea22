package statuspage

import (
	"errors"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// settled does the work of the page's goroutines, and returns what a browser then sees.
func settled(t *testing.T, p *Page) view {
	for len(p.queue) > 0 {
		(<-p.queue)()
	}
	for range lasting {
		p.poll()
	}
	return snapshot(t, p)
}

func TestStartupIsNoFault(t *testing.T) {
	alone := Status{Chains: readyChains("not there yet"), Agreement: set(true, false, false, false)}
	begin := func(t *testing.T) (*Page, *fakeSource, *clock.DeterministicClock) {
		src := &fakeSource{status: alone}
		now := clock.NewDeterministicClock(time.Unix(100, 0))
		p := New(Config{Clock: now}, src)
		p.SlotFailed(90, errors.New("no chain is ready"))
		p.Rejected(rotation.Turn{Leader: two}, "pass", nil)
		p.Rejected(rotation.Turn{Leader: two}, "verify", slots.ErrNotReady)
		c := committed(1, subblockOf(90, chainA))
		c.Agreed.Missed = []common.Address{three}
		p.SubblockCommitted(c)
		p.SlotSealed(slots.Report{Slot: 90, Late: 10 * time.Second})
		v := settled(t, p)
		require.Empty(t, kinds(v))
		require.True(t, v.Status.Starting)
		require.False(t, v.Slots[0].Overdue)
		return p, src, now
	}
	t.Run("until everything has worked", func(t *testing.T) {
		p, src, _ := begin(t)
		src.status = Status{Chains: readyChains(""), Agreement: set(true, true, true, true)}
		require.True(t, settled(t, p).Status.Starting, "it catches up")
		p.SlotSealed(slots.Report{Slot: 100})
		v := settled(t, p)
		require.False(t, v.Status.Starting)
		require.Empty(t, kinds(v))
		src.status = alone
		require.Subset(t, kinds(settled(t, p)), []string{"leftOut", "offline", "quorum"})
	})
	t.Run("until it has taken too long", func(t *testing.T) {
		p, _, now := begin(t)
		now.AdvanceTime(DefaultConfig().Startup)
		require.Subset(t, kinds(settled(t, p)), []string{"leftOut", "offline", "quorum"})
	})
	t.Run("but a wrong subblock is", func(t *testing.T) {
		p, _, _ := begin(t)
		p.Rejected(rotation.Turn{Leader: two}, "verify", errors.New("wrong result"))
		require.Equal(t, []string{"refused"}, kinds(settled(t, p)))
	})
}

func TestOverdue(t *testing.T) {
	p := New(Config{Startup: -1}, &fakeSource{})
	for i, late := range []time.Duration{-time.Millisecond, 39 * time.Millisecond, time.Second, time.Second + time.Millisecond} {
		p.SlotSealed(slots.Report{Slot: sequence.Slot(i), Late: late})
		require.Equal(t, i == 3, settled(t, p).Slots[i].Overdue, late)
	}
}
