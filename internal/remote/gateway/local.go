package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

// local is a read as its own chain sees it. Unless the verdict is remote, it has the user's answer.
type local struct {
	verdict verdict
	result  any
	err     error
}

// inPlace makes a read once it has a place.
func inPlace(ctx context.Context, in *ration.Places, read func() local) (out local) {
	refusal := in.Do(ctx, func() error {
		out = read()
		return nil
	})
	if refusal != nil {
		return local{err: refusal}
	}
	return out
}

// unabandoned is for a request that the client goes on with when its user has left: a trace, or any call on the engine's shared
// connection. The gateway waits for the answer all the same, or callers who hang up would have any number of places.
func (s *server) unabandoned(ctx context.Context) (context.Context, func()) {
	return unabandoned(ctx, s.running)
}

func unabandoned(ctx, running context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	forget := context.AfterFunc(running, cancel)
	return ctx, func() {
		forget()
		cancel()
	}
}

// asker has the client answer a read, at some block.
type asker func(block param) local

// asker is for a method whose second param is the block.
func (s *server) asker(ctx context.Context, method string, call param, rest ...any) asker {
	return func(block param) local {
		var result json.RawMessage
		err := s.chain.Ask(ctx, &result, method, append([]any{call, block}, rest...)...)
		return local{plain, result, err}
	}
}

// given is the evidence that needs no trial.
func (s *server) given(q question, args *callArgs) evidence {
	number, numbered := q.number()
	beforeBedrock := numbered && number >= 0 && uint64(number) < s.Rollups[s.chain.ID].Genesis.L2.Number
	if beforeBedrock || !s.Pool.Brackets(s.chain.ID) {
		return evidence{confined: true}
	}
	return evidence{insists: args != nil && synccall.Insists(args.AccessList)}
}

// settle turns a trial of a read into its answer. failure is why the trial has none.
func settle(e evidence, failure error, ask asker, block param) local {
	switch verdictOf(e) {
	case remote:
		return local{verdict: remote}
	case plain:
		return ask(block)
	}
	if own := ask(block).err; standsWithoutVerdict(own, failure) {
		return local{err: own}
	}
	return local{err: errUnknown}
}

// standsWithoutVerdict says whether the client's error for a read is true of a remote call too. A revert may be the router's, and a
// contract that has caught one can fail in any way. But a call that the client refuses to try has not run.
func standsWithoutVerdict(own, trial error) bool {
	if own == nil || transient(own) {
		return own != nil
	}
	return !transient(trial) && !strings.Contains(own.Error(), "revert")
}

// callLocally is readLocally for eth_call, which our op-geth answers and judges in one run, and another engine in one batch.
func (s *server) callLocally(ctx context.Context, q question, args *callArgs) local {
	if verdictOf(s.given(q, args)) == unknown {
		if run, ok := s.watchCall(ctx, q); ok {
			out := local{verdict: verdictOf(evidence{exact: true, reached: run.Reaches}), result: run.Result}
			if run.Failure != nil {
				out.err = run.Failure
			}
			return out
		}
	}
	ask := s.asker(ctx, "eth_call", q.call, q.state, q.header)
	if e := s.untried(ctx, q, args); verdictOf(e) != unknown {
		return settle(e, nil, ask, q.block)
	}
	if out, ok := s.callInBatch(ctx, q, args); ok {
		return out
	}
	return s.tryThenAsk(ctx, q, args, ask)
}

// readLocally has the client answer a read, after a trial if it needs one.
func (s *server) readLocally(ctx context.Context, q question, args *callArgs, ask asker) local {
	if e := s.untried(ctx, q, args); verdictOf(e) != unknown {
		return settle(e, nil, ask, q.block)
	}
	return s.tryThenAsk(ctx, q, args, ask)
}

// untried is what is given, and what the contract's code proves.
func (s *server) untried(ctx context.Context, q question, args *callArgs) evidence {
	e := s.given(q, args)
	if verdictOf(e) == unknown && args != nil && empty(q.state) {
		e.confined = s.callsNobody(ctx, &args.Call)
	}
	return e
}

// tryThenAsk has the client try a read, and then answer it on the same state.
func (s *server) tryThenAsk(ctx context.Context, q question, args *callArgs, ask asker) local {
	block := q.block
	number, _ := q.number()
	if number == gethrpc.LatestBlockNumber {
		head, err := s.head(ctx)
		if err != nil {
			return settle(evidence{}, err, ask, block)
		}
		block = encoded(head)
	}
	e, err := s.tryRead(ctx, q, args, block)
	if verdictOf(e) == unknown { // an error should be about the block that the user has named
		block = q.block
	}
	out := settle(e, err, ask, block)
	if block != q.block && lacksBlock(out.err) { // behind a balancer, or after a reorg
		return local{err: errUnknown}
	}
	mayHaveMoved := number < 0 && number != gethrpc.LatestBlockNumber
	if out.verdict == plain && mayHaveMoved {
		return s.confirm(ctx, q, args, out)
	}
	return out
}

// lacksBlock knows the words of op-geth and op-reth.
func lacksBlock(err error) bool {
	return err != nil && (strings.HasPrefix(err.Error(), "header not found") || strings.HasPrefix(err.Error(), "block not found"))
}

// confirm tries a read after the client has answered it.
func (s *server) confirm(ctx context.Context, q question, args *callArgs, answered local) local {
	e, err := s.tryRead(ctx, q, args, cmp.Or(q.block, latestTag))
	return settle(e, err, func(param) local { return answered }, nil)
}

func (s *server) tryRead(ctx context.Context, q question, args *callArgs, block param) (evidence, error) {
	state, readable := q.overrides()
	if args == nil || !readable { // some clients are more lenient
		return s.list(ctx, q.call, block, q.state)
	}
	return s.tryRun(ctx, args.Call, block, state)
}

// estimateLocally judges an estimate of the newest state as its transaction will be judged.
func (s *server) estimateLocally(ctx context.Context, q question, args *callArgs) local {
	ask := s.asker(ctx, "eth_estimateGas", q.call, q.state, q.header)
	state, readable := q.overrides()
	likeTransaction := args != nil && readable && q.newest()
	if !likeTransaction || verdictOf(s.given(q, args)) != unknown {
		return s.readLocally(ctx, q, args, ask)
	}
	e, err := s.tryEstimated(ctx, &args.Call, state)
	out := settle(e, err, ask, q.block)
	failed := out.verdict == plain && out.err != nil && !transient(out.err)
	if failed && !e.confined { // the client has had an older state or time, at which it may be remote
		return s.confirm(ctx, q, args, out)
	}
	return out
}
