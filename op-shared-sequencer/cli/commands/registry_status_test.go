package commands

import (
	"context"
	"errors"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// steppedClock lets a loop do one round at a time.
type steppedClock struct {
	clock.Clock
	asleep, wake chan struct{}
}

func (c steppedClock) SleepCtx(ctx context.Context, _ time.Duration) error {
	select {
	case c.asleep <- struct{}{}:
	case <-ctx.Done():
	}
	select {
	case <-c.wake:
	case <-ctx.Done():
	}
	return ctx.Err()
}

type countedL1 struct {
	stake.Caller
	calls atomic.Int64
	down  atomic.Bool
}

func (l *countedL1) CallContract(ctx context.Context, call ethereum.CallMsg, block *big.Int) ([]byte, error) {
	l.calls.Add(1)
	if l.down.Load() {
		return nil, errors.New("down")
	}
	return l.Caller.CallContract(ctx, call, block)
}

func TestRegistryInStatus(t *testing.T) {
	w, erin := newRegistryWorld(t), newJoiner(t)
	followed := func() common.Address { return w.set.Registry().Address }
	l1 := &countedL1{Caller: w.l1.Client}
	rounds := steppedClock{clock.SystemClock, make(chan struct{}), make(chan struct{})}
	watch := &stake.FundsWatch{Clock: rounds, Log: log.Root(), Set: func() (common.Address, []stake.Listed) {
		return followed(), []stake.Listed{{Name: "alice", Address: common.Address{0xa}}}
	}}
	var running sync.WaitGroup
	running.Go(func() { watch.Run(t.Context(), l1) })
	t.Cleanup(running.Wait)
	<-rounds.asleep
	read := func() {
		rounds.wake <- struct{}{}
		<-rounds.asleep
	}
	o := good()
	api, err := rpc.NewAPI(rpc.Config{SlotSeconds: 1, Registry: func() *client.Registry {
		return &client.Registry{Address: followed(), Funds: watch.Funds(followed()), Seats: []client.Seat{{Name: "erin", Bonded: 1, Waits: "it is behind"}}}
	}}, pool{o}, pool{o}, o, o, nil)
	require.NoError(t, err)
	url := serveAPI(t, api)
	status := func(flags ...string) string {
		return run(t, append([]string{"status", "--rpc", url, "--node-rpc", ""}, flags...)...).ok(t)
	}
	require.NotContains(t, status()+status("--json"), "registry")
	require.Zero(t, l1.calls.Load())

	w.adoptFirst("32", 1)
	require.Contains(t, status(), "has not read the bonds")
	w.as(w.owner, "allow", erin.hex).ok(t)
	w.as(w.holder, "join", erin.flags("--bond", "32.5")...).ok(t)
	w.send(w.show().Distributor, "3", nil)
	read()
	calls := l1.calls.Load()
	require.Regexp(t, `(?s)erin has power 0, and is due 1: it is behind.*pot +3 ETH.*alice +0 ETH +none.*erin +32.5 ETH +active +0 ETH`, status())
	require.Equal(t, calls, l1.calls.Load(), "callers do not load L1")
	require.Nil(t, watch.Funds(common.Address{1}))

	require.NoError(t, w.l1.Advance(oneDay))
	w.work(1)
	w.set.change(func() { w.set.standing.Work[0].Address = erin.Address })
	w.send(w.show().Distributor, "0", w.set.Registry().Certified.DistributeCall())
	w.as(w.holder, "leave", erin.hex).ok(t)
	l1.down.Store(true)
	read()
	require.Regexp(t, `erin +32.5 ETH +active`, status())
	l1.down.Store(false)
	read()
	require.Regexp(t, `erin +32.5 ETH +leaving, free from 2027-03-17 \S+ UTC +3 ETH`, status())
	require.Contains(t, status("--json"), `"withdrawableAt"`)
}
