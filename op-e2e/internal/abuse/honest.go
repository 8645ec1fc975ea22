package abuse

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

const poll = 20 * time.Millisecond

// pay sends a transfer as a bundle, and measures until the operator says that it is executed. If simulated is not nil,
// it measures a simulation before.
func (b *bench) pay(ctx context.Context, operator int, from devnet.Account, encrypted bool, executed, simulated *samples) error {
	c := b.operators[operator%len(b.operators)]
	args, _, err := b.d.NewBundle().Tx(from, devnet.Transfer(b.chain, 0, from.Address, common.Big1)).Sign(ctx)
	if err != nil {
		return err
	}
	if simulated != nil {
		began := time.Now()
		_, err := c.SimulateBundle(ctx, args)
		simulated.add(began, err == nil)
	}
	began := time.Now()
	var sent *rpc.SendResult
	if encrypted {
		sent, err = devnet.SendEncrypted(ctx, c, args, from)
	} else {
		sent, err = c.SendBundle(ctx, args)
	}
	if err != nil { // a refusal is a result
		executed.add(began, false)
		return ctx.Err()
	}
	for {
		st, err := c.BundleStatus(ctx, sent.BundleHash)
		if err != nil {
			return err
		}
		if st.State != bundlepool.Pending {
			executed.add(began, devnet.CheckExecuted(st) == nil)
			_, err := devnet.AwaitBundle(ctx, c, sent.BundleHash, b.d.AwaitBlock) // for the next nonce
			return err
		}
		if err := clock.SystemClock.SleepCtx(ctx, poll); err != nil {
			return err
		}
	}
}

// sampleHead measures the age of the chain's newest block.
func (b *bench) sampleHead(ctx context.Context, age *samples) error {
	head, err := b.d.Head(ctx, b.chain)
	if err == nil {
		age.add(time.Unix(int64(head.Time), 0), true)
	}
	return err
}
