package pinned

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// world has the chains that one query has reached.
type world struct {
	view   View
	home   uint64
	blocks map[uint64]*block
	// ahead is the number of blocks by which a preview is past the view.
	ahead int

	search      *synccall.Discovery // of the last call
	earlierWork uint64              // of the calls before it
}

func newWorld(v View, home uint64) *world {
	return &world{view: v, home: home, blocks: map[uint64]*block{}, search: &synccall.Discovery{AskedLast: home}}
}

// blockOf opens a chain when it is first needed.
func (w *world) blockOf(ctx context.Context, id uint64) (*block, error) {
	if b := w.blocks[id]; b != nil {
		return b, nil
	}
	b, err := w.view.open(ctx, id, w.blocks[w.home])
	if err != nil {
		return nil, err
	}
	for range w.ahead {
		b.advance()
	}
	w.blocks[id] = b
	return b, nil
}

// answer runs a call of the home chain, and leaves no trace of it.
func (w *world) answer(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	q.Call.User = true
	d := &synccall.Discovery{Subject: synccall.Subject{Tx: &q.Call}, From: synccall.Simulator, Times: map[uint64]uint64{}, AskedLast: w.home}
	w.earlierWork += w.search.Work
	w.search = d
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		run, _, err := w.blocks[chain].probe(ctx, call)
		return run, err
	}
	d.Reach = func(ctx context.Context, id uint64) (synccall.Place, error) {
		b, err := w.blockOf(ctx, id)
		if err != nil {
			return synccall.Place{}, err
		}
		if err := d.CheckMeeting(id, w.view.Cadences); err != nil {
			return synccall.Place{}, err
		}
		d.Times[id] = b.header.Time
		return synccall.Place{Chain: id, Number: b.header.Number.Uint64(), LogIndex: firstLog + b.keptLogs}, nil
	}
	home, err := d.Reach(ctx, w.home)
	if err != nil {
		return nil, err
	}
	d.Plan.Places = []synccall.Place{home}
	return d.Answer(ctx, q, bundlepool.RevertReason)
}

// keep has the call that was answered last take effect on all its chains, and returns its run.
func (w *world) keep(ctx context.Context) (*engine.Probed, error) {
	w.search.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		return w.blocks[chain].include(ctx, call)
	}
	return w.search.Replay(ctx)
}

func (w *world) work() uint64 {
	work := w.earlierWork + w.search.Work
	for _, b := range w.blocks {
		work += readGas*b.reads + b.cutShort
	}
	return work
}

// settle turns an error into a refusal, and adds all that the query has cost.
func (w *world) settle(ctx context.Context, a *synccall.Answer, err error) *synccall.Answer {
	if err != nil && ctx.Err() != nil {
		err = synccall.ErrTooSlow
	}
	if err != nil {
		a = &synccall.Answer{Refused: err, AskedLast: w.search.AskedLast}
	}
	a.Work = w.work()
	return a
}
