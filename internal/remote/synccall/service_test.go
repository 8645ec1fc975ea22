package synccall_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// Simulate implements rpc.Simulator.
func (w *world) Simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error) {
	return w.attempt().Estimate(ctx, b.Intent())
}

// serve puts the RPC and a pool in front of the world.
func (w *world) serve() (*rpc.Client, *bundlepool.Pool) {
	var ids []sequence.ChainID
	for _, id := range rollups {
		ids = append(ids, sequence.ChainID(id))
	}
	pool := bundlepool.New(bundlepool.DefaultConfig(ids...), testflags.Log(w.t))
	pool.Advance(slot)
	pool.SetProtocol(protocol.V2)
	pool.SetSyncChains(ids)
	server := gethrpc.NewServer()
	w.t.Cleanup(server.Stop)
	for _, api := range must(rpc.NewAPI(rpc.Config{SlotSeconds: 1, SimulationTime: time.Hour}, pool, w, nil, nil, nil)).Register() {
		require.NoError(w.t, server.RegisterName(api.Namespace, api.Service))
	}
	remote := rpc.NewClient(gethrpc.DialInProc(server), time.Millisecond)
	w.t.Cleanup(remote.Close)
	return remote, pool
}

// What a simulation proposes is enough, for an intent that has only its user and its calls.
func TestSimulationCompletesAnIntent(t *testing.T) {
	waste := func(x actor, gas uint64) step { return raw(x, toActor("waste", wide(gas))).catching(bare) }
	cases := map[string][]step{
		"more gas than is tried first": {call(b, waste(b, 2_000_000))},
		"a remote call after that":     {call(a, waste(a, 3_300_000), call(b))},
		"long runs on both chains":     {call(a, waste(a, 600_000), call(b, append([]step{waste(b, 600_000)}, slices.Repeat([]step{call(a)}, 15)...)...))},
	}
	for _, name := range []string{"one chain", "nested read", "value and revert", "list"} {
		cases[name] = examples[name]
	}
	for name, steps := range cases {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			remote, _ := w.serve()
			in := unsigned(steps...)
			s, err := remote.SimulateIntent(w.ctx, &intent.Intent{Version: 1, User: in.User, Chains: in.Chains[:1], Calls: in.Calls}, client.SimulateOptions{Trace: true})
			require.NoError(t, err)
			require.True(t, s.Success, "%+v", s.Failure)
			require.Len(t, s.Trace, len(steps))
			require.Len(t, s.Chains, len(in.Chains))
			for i, id := range s.Chains {
				in.Chains[i] = uint64(id)
			}
			in.Gas, in.Fee = uint64(s.Gas), s.Fee.ToInt()
			require.Equal(t, s.Results[len(steps)-1], hexutil.Bytes(w.executes(signed(in))))
		})
	}
}

func TestReadOverAllChains(t *testing.T) {
	w := newWorld(t)
	remote, _ := w.serve()
	ask := func(steps ...step) ([]byte, error) {
		return remote.CallContract(w.ctx, client.CallArgs{Version: 1, ChainID: hexutil.Uint64(chainB), To: b.Address, Data: call(b, steps...).input()})
	}
	w.does(user, chainC, c.Address, 0, toActor("add", wide(7)))
	returned, err := ask(step{kind: opRead, to: c, data: toActor("state")})
	require.NoError(t, err)
	_, state := lastCall(returned)
	require.Equal(t, common.BigToHash(wide(7)).Bytes(), state)

	_, err = ask(read(c, revert))
	var reverted *client.Reverted
	require.ErrorAs(t, err, &reverted)
	require.Equal(t, make(hexutil.Bytes, 32), reverted.Data)
	_, err = ask(call(actor{single, a.Address}))
	require.ErrorContains(t, err, "has not opted in")
	_, err = ask(call(a), call(c), call(d), call(actor{single, a.Address}))
	require.ErrorContains(t, err, "5 chains, expected 1 to 4")
}

// leaping is a clock on which every wait ends at once.
type leaping struct{ *clock.DeterministicClock }

func (c leaping) SleepCtx(_ context.Context, d time.Duration) error {
	c.AdvanceTime(max(d, 0))
	return nil
}

func (c leaping) NewTimer(d time.Duration) clock.Timer {
	defer c.AdvanceTime(d + 1)
	return c.DeterministicClock.NewTimer(d)
}

// An auction runs each intent to price it, takes it back, and runs it again after others.
func TestIntentsFromTheRPCToAnAuction(t *testing.T) {
	w := newWorld(t)
	remote, pool := w.serve()
	_, err := remote.SendIntent(w.ctx, unsigned())
	require.ErrorContains(t, err, "0 calls, expected 1 to 16")
	want := map[common.Hash]bundlepool.OutcomeKind{}
	for i, kind := range []bundlepool.OutcomeKind{bundlepool.Execute, bundlepool.Execute, bundlepool.Fail} {
		in := unsigned(call(a, pay(b, token, uint32(i+1), look, write), write))
		in.Nonce = wide(uint64(i % 2))
		sent, err := remote.SendIntent(w.ctx, signed(in))
		require.NoError(t, err)
		require.Equal(t, must(client.IntentHash(in)), sent.BundleHash)
		want[sent.BundleHash] = kind
	}

	now := time.Unix(int64(slot), 0)
	task := builder.Task{
		Slot: slot, Check: w.check, Times: builder.Times{Fill: now.Add(time.Hour), Cut: now.Add(2 * time.Hour), Rest: time.Minute, MinFill: time.Minute},
		Surviving: func(context.Context, common.Hash) ([]builder.Kept, error) { return nil, nil },
	}
	for _, id := range rollups {
		block := w.blocks[sequence.ChainID(id)]
		block.FeeRecipient = sponsor.Addr
		task.Blocks = append(task.Blocks, block)
	}
	leader := builder.New(builder.Config{
		Bundles: pool, Relayer: w.relayer, Refunds: refund.Off{}, Fills: engine.Priority, Failsafe: func() bool { return false },
		Clock: leaping{clock.NewDeterministicClock(now)}, Log: testflags.Log(t),
	})
	leader.BundleOrder = builder.Auction
	undo := w.mark()
	order, err := leader.Build(w.ctx, task)
	require.NoError(t, err)
	got := map[common.Hash]bundlepool.OutcomeKind{}
	for _, tried := range order.Bundles {
		got[tried.Hash] = tried.Outcome.Kind
	}
	require.Equal(t, want, got)
	led := w.results()
	undo()
	require.NoError(t, w.follow(order.Steps))
	require.Equal(t, led, w.results())
}
