package rpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/stream"
)

// waitingSimulations is how many may wait for each that runs.
const waitingSimulations = 16

// slotTries bounds how often one begins again. Each time it has called one more chain.
const slotTries = 8

// maxSlotWait is how many seconds one waits for slots in all. With the time to run it, that is less than a server's time for an answer.
const maxSlotWait = 20

// betweenSlots is a Simulator's error for a bundle whose chains do not all have a block in the newest slot.
type betweenSlots interface {
	error
	// Period is the number of seconds between two slots that have them all.
	Period() uint64
	// Await waits for such a slot, and returns how to run the bundle there. It returns nil if ctx ends first.
	Await(ctx context.Context) func(context.Context) (*bundlepool.BundleResult, error)
}

func (a *API) simulate(ctx context.Context, b *sequence.Bundle) (*bundlepool.BundleResult, error) {
	if err := reach(ctx, b.Chains()...); err != nil {
		return nil, err
	}
	e, err := a.pool.Check(b)
	if err != nil {
		return nil, toRPC(err)
	}
	if e == nil { // a Pool need not name the senders
		e = new(bundlepool.Entry)
	}
	job := simulation{declared: e.Declared(), patience: a.cfg.SimulationTime}
	if len(e.Senders) > 0 {
		job.from = e.Senders[0]
	}
	if in := b.Intent(); in != nil { // nobody signs it, and most need one run or two
		job.from, job.declared = in.User, credit.Work{{}: in.Gas}
	}
	job.most = job.declared
	// It waits for a slot with its chains outside its place, which others can use meanwhile.
	waiting, cancel := context.WithTimeout(ctx, maxSlotWait*time.Second+a.cfg.SimulationTime)
	defer cancel()
	run := func(ctx context.Context) (*bundlepool.BundleResult, error) { return a.simulator.Simulate(ctx, b) }
	for try := 1; ; try++ {
		var between betweenSlots
		res, err := limited(ctx, a, job, func(ctx context.Context) (*bundlepool.BundleResult, error) {
			res, err := run(ctx)
			errors.As(err, &between)
			return res, err
		}, func(res *bundlepool.BundleResult) credit.Work { return used(e, res) })
		if between == nil {
			return res, err
		}
		if try < slotTries {
			run = a.awaitSlot(waiting, between)
		}
		if try == slotTries || run == nil {
			return nil, toRPC(fmt.Errorf("%w: %w; its chains should have a common slot every %d s, so try again", ErrUnavailable, between, between.Period()))
		}
	}
}

// awaitSlot returns nil once the common slot is overdue, as it is while a chain is down.
func (a *API) awaitSlot(ctx context.Context, between betweenSlots) func(context.Context) (*bundlepool.BundleResult, error) {
	period := time.Duration(min(between.Period(), maxSlotWait)) * time.Second
	ctx, cancel := context.WithTimeout(ctx, period+a.cfg.SimulationTime)
	defer cancel()
	defer overload.Pause(ctx)()
	return between.Await(ctx)
}

// queryGas is what a query declares. Wallets name no gas, or far more than they need.
const queryGas = 1_000_000

// Query runs a call that may reach other chains, under the limits of simulations.
func (a *API) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	s, ok := a.simulator.(synccall.Querier)
	if q.On != nil {
		s = q.On
	} else if !ok {
		return nil, toRPC(fmt.Errorf("%w: this node follows no calls to other chains", ErrUnavailable))
	}
	var payer common.Address // anybody can name a sender
	job := simulation{from: q.Call.From, sent: q.Sent, patience: a.cfg.SimulationTime}
	if q.Sent { // it goes on without an answer
		payer, job.patience = q.Call.From, job.patience/40
	}
	job.declared, job.most = credit.Work{payer: queryGas}, credit.Work{payer: intent.Work(intent.MaxGas)}
	return limited(ctx, a, job,
		func(ctx context.Context) (*synccall.Answer, error) { return s.Query(ctx, q) },
		func(res *synccall.Answer) credit.Work { return credit.Work{payer: res.Work} })
}

// simulation describes one that has yet to run.
type simulation struct {
	from           common.Address
	sent           bool // its turns are apart from those that anybody can take in its sender's name
	declared, most credit.Work
	patience       time.Duration // for the allowance
}

// user is who takes turns with others: the IP address, or the account where users share one.
func (a *API) user(ctx context.Context, from common.Address) string {
	if source, ok := stream.Source(gethrpc.PeerInfoFromContext(ctx).RemoteAddr); ok && !a.cfg.Proxied {
		return source.String()
	}
	return from.Hex()
}

// limited waits for the allowance and a place, by the senders' credit, and runs a simulation. Waiting and running each get the SimulationTime.
// One that is cut short is charged the most that it may have used in its time.
func limited[T any](ctx context.Context, a *API, job simulation, run func(context.Context) (*T, error), used func(*T) credit.Work) (*T, error) {
	uncovered := a.cfg.Credit.Uncovered(credit.Simulations, job.declared)
	waiting, cancel := context.WithTimeout(ctx, a.cfg.SimulationTime)
	defer cancel()
	patient, cancel := context.WithTimeout(waiting, job.patience)
	defer cancel()
	resume := overload.Pause(ctx)
	settle, err := a.unpaid.Reserve(patient, fmt.Sprint(a.user(ctx, job.from), job.sent), uncovered)
	if err != nil {
		resume()
		return nil, &Error{Code: CodeBusy, Message: "busy: simulations that no credit covers have used up their allowance; try again, or with lower gas limits"}
	}
	err = a.simulations.Enter(waiting, uncovered)
	resume()
	if err != nil {
		settle(0, 0)
		return nil, &Error{Code: CodeBusy, Message: fmt.Sprintf("busy: %d simulations are running; try again, or with lower gas limits", a.cfg.MaxSimulations)}
	}
	defer a.simulations.Leave()
	if err := overload.Requeue(waiting); err != nil {
		settle(0, 0)
		return nil, err
	}
	ctx, cancel = context.WithTimeout(ctx, a.cfg.SimulationTime)
	defer cancel()
	began := a.cfg.Now()
	res, err := run(ctx)
	var work credit.Work
	switch {
	case err == nil:
		work = used(res)
	case ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded): // also if the caller has left
		work = job.most
	}
	settle(a.cfg.Credit.Spend(credit.Simulations, work), a.cfg.Now().Sub(began))
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, &Error{Code: CodeBusy, Message: fmt.Sprintf("simulation took longer than %s", a.cfg.SimulationTime)}
	}
	if err != nil {
		return nil, toRPC(err)
	}
	return res, nil
}

// used returns the gas of a simulation. An item that failed without a result may have used all that it could.
func used(e *bundlepool.Entry, res *bundlepool.BundleResult) credit.Work {
	if res.Estimate != nil {
		return credit.Work{{}: res.Estimate.Work} // nobody has to sign it
	}
	w, last := credit.Work{}, -1
	for _, it := range res.Items {
		if it.Item >= 0 && it.Item < len(e.Senders) {
			w[e.Payer(it.Item)] += it.GasUsed
			last = it.Item
		}
	}
	if e.Bundle != nil && e.Bundle.Syncs() { // results do not show the search
		clear(w)
		for item, gas := range res.Work {
			w[e.Payer(max(item, 0))] += gas
		}
	}
	if f := res.Failed; f != nil && f.Item > last && f.Item < len(e.Senders) && e.Transactions[f.Item] != nil {
		w[e.Senders[f.Item]] += e.Transactions[f.Item].Gas()
	}
	return w
}
