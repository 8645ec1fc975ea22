package gateway

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
)

// callInBatch is tryThenAsk in one request, for an eth_call at the newest block of this node's engine. It is false if the batch
// has not settled the call.
//
// The trial and the call both name this node's head, so they have one state in whichever order the client runs them. Its users
// can have receipts of a block before this node knows of it, so the batch also asks whether that head is the newest.
//
// The call alone cannot tell. A contract can catch any failure, which takes all that happened in it but its gas, and eth_call does
// not report gas. A tracer would give both in one run, but op-reth keeps every frame's data for it.
func (s *server) callInBatch(ctx context.Context, q question, args *callArgs) (local, bool) {
	number, _ := q.number()
	state, readable := q.overrides()
	understood := args != nil && readable
	if number != gethrpc.LatestBlockNumber || !understood || s.front(ctx).Front == nil {
		return local{}, false
	}
	head := hexutil.Uint64(s.Head(s.chain.ID).Number)
	block := encoded(head)
	listArgs, err := s.listArgs(ctx, args.Call, block, state, maxGas, s.charges.Load())
	if err != nil {
		return local{}, false
	}
	var (
		newest hexutil.Uint64
		listed *accessList
		result json.RawMessage
	)
	calls := []gethrpc.BatchElem{
		{Method: "eth_blockNumber", Result: &newest},
		{Method: "eth_createAccessList", Args: listArgs, Result: &listed},
		{Method: "eth_call", Args: ethrpc.Given([]any{q.call, block, q.state, q.header}), Result: &result},
	}
	brief, cancel := context.WithTimeout(ctx, cmp.Or(s.ListTime, listTime))
	defer cancel()
	err = s.link.guard(brief, func(asking context.Context) error { return s.link.batch(asking, brief, calls) })
	if errors.Join(err, calls[0].Error, calls[1].Error) != nil || newest != head || listed == nil {
		return local{}, false
	}
	failure := calls[2].Error
	if failure != nil && !strings.HasPrefix(failure.Error(), "execution reverted") { // it may be about the batch, or the block
		return local{}, false
	}
	e, err := s.tryHeavier(ctx, listed.evidence(), args.Call, block, state)
	return settle(e, err, func(param) local { return local{plain, result, failure} }, block), true
}

var errNotInBatch = errors.New("the client's batch has no answer to it")

// batch is call for several methods in one request. Each gets its result, or its error.
func (l *link) batch(asking, ctx context.Context, calls []gethrpc.BatchElem) (err error) {
	body := []byte{'['}
	for i, c := range calls {
		calls[i].Error = errNotInBatch
		body, err = appendRequest(body, json.RawMessage(strconv.Itoa(i)), c.Method, c.Args)
		if err != nil {
			return err
		}
		body = append(body, ',')
	}
	body[len(body)-1] = ']'
	response, err := l.post(asking, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := readPart(response.Body)
	if err == nil && len(text) == ration.SmallAnswer {
		text, err = l.held.readRest(asking, ctx, "a batch", text, response.Body)
	}
	if err != nil {
		return err
	}
	var answers []struct {
		ID *uint
		reply
	}
	if _, err := json.Parse(text, &answers, json.DontCopyRawMessage); err != nil {
		return err
	}
	for _, a := range answers { // in any order
		if a.ID != nil && *a.ID < uint(len(calls)) {
			calls[*a.ID].Error = a.decode(calls[*a.ID].Result)
		}
	}
	return nil
}
