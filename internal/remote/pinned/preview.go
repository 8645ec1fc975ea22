package pinned

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// maxPreviewWork is the gas after which no further call of a preview begins. A remote call runs several times.
const maxPreviewWork = 3 * synccall.MaxReadGas

// ErrPreviewTooLarge is an Answer.Refused.
var ErrPreviewTooLarge = fmt.Errorf("following the calls to other chains takes more than %d gas: preview fewer calls", maxPreviewWork)

// maxPreviewSize bounds the JSON of a preview's outputs and logs, as our op-geth bounds a simulation's.
const maxPreviewSize = 16 << 20

var errLargeAnswer = fmt.Errorf("the outputs and logs of the calls have more than %d MiB: preview fewer calls", maxPreviewSize>>20)

// Preview runs calls in a row, as transactions of the home chain's blocks after a View. Each finds what the earlier ones have done
// on all chains. None pays for gas.
type Preview struct {
	View   View
	Blocks []PreviewBlock
}

// PreviewBlock is one of the home chain. The other chains advance by a block with it.
type PreviewBlock struct {
	Overrides Overrides     // apply before its calls
	Calls     []engine.Call // with at most a transaction's gas

	// Query sets these.
	Header   *types.Header
	Outcomes []Outcome
}

// Outcome is what a transaction does.
type Outcome struct {
	// Answer has its status and data, and the reason of a failure.
	*synccall.Answer
	Nonce, Gas uint64
	// Halt is set if it has failed without a revert.
	Halt string
	Logs []*types.Log // of the home chain
}

// size is about that of its JSON.
func (o Outcome) size() int {
	const logFields, topic = 330, 69
	size := 2*len(o.ReturnData) + len(o.Reason)
	for _, log := range o.Logs {
		size += logFields + topic*len(log.Topics) + 2*len(log.Data)
	}
	return size
}

// Query runs the preview. It takes only the home chain from q, and says only whether any call is remote, or why there is no result.
func (p *Preview) Query(ctx context.Context, q synccall.Query) (*synccall.Answer, error) {
	w := newWorld(p.View, q.Chain)
	all, err := p.run(ctx, w)
	return w.settle(ctx, all, err), nil
}

func (p *Preview) run(ctx context.Context, w *world) (*synccall.Answer, error) {
	home, err := w.blockOf(ctx, w.home)
	if err != nil {
		return nil, err
	}
	all, size := new(synccall.Answer), 0
	for i := range p.Blocks {
		next := &p.Blocks[i]
		w.ahead++
		for _, b := range w.blocks {
			b.advance()
		}
		if err := home.override(next.Overrides); err != nil {
			return nil, err
		}
		next.Header, next.Outcomes = home.header, nil
		for _, call := range next.Calls {
			if w.work() > maxPreviewWork {
				return nil, ErrPreviewTooLarge
			}
			out, err := w.transact(ctx, home, call)
			if err != nil {
				return nil, err
			}
			if size += out.size(); size > maxPreviewSize {
				return nil, errLargeAnswer
			}
			next.Header.GasUsed += out.GasUsed
			next.Outcomes = append(next.Outcomes, out)
			all.Remote = all.Remote || out.Remote
		}
	}
	for id := range w.blocks {
		all.Chains = append(all.Chains, id)
	}
	return all, nil
}

// transact does with a call what a leader does with its transaction.
func (w *world) transact(ctx context.Context, home *block, call engine.Call) (out Outcome, err error) {
	call.Gas = cmp.Or(call.Gas, min(params.MaxTxGas, home.header.GasLimit))
	out.Gas, out.Nonce = call.Gas, home.kept.GetNonce(call.From)
	out.Answer, err = w.answer(ctx, synccall.Query{Chain: w.home, Call: call, Sent: true})
	if err != nil {
		return out, err
	}
	w.search.CheckDestinations(out.Answer, w.view.Sets)
	if out.Dropped {
		out.Succeeded, out.Aborted = false, true
		return out, nil
	}
	run, err := w.keep(ctx)
	if err != nil {
		return out, err
	}
	out.GasUsed, out.Logs = run.GasUsed, run.Logs
	switch {
	case run.Succeeded(): // also if it has run alone, after a revert that an eth_call would report
		out.Succeeded, out.ReturnData = true, run.ReturnData
	case out.Abort == nil:
		out.Halt = run.Halt
	}
	return out, nil
}
